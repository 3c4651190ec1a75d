#include "kv/storage/transfer_scan.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "kv/model/object.hpp"
#include "kv/storage/dot_log_reader.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::kv {
namespace {

engine::ReadOptions reading(const ArcSnapshot& at) {
  engine::ReadOptions options;
  options.snapshot = at.snapshot.get();
  return options;
}

/// The same for long looks at what clients need not have asked for.
engine::ReadOptions in_passing(const ArcSnapshot& at) {
  engine::ReadOptions options = reading(at);
  options.fill_cache = false;
  return options;
}

/// What this replica's own streams have passed over from a key on, and its clock does not say yet.
struct Beyond {
  DotSet dead;        ///< For all keys there, unless they are live.
  std::string until;  ///< Another key, from which on that is different; empty: none.
};

Result<Beyond> beyond_clock(const ArcSnapshot& at, const DotSet& seen, const std::string& start) {
  const Result<Passed> passed = passed_in(at);
  if (!passed) return passed.error();
  const engine::Range arc = arc_range(at.arc);
  const std::string first = std::max(start, arc.start);
  std::vector<Stretch> stretches = passed->beyond(seen, first, arc.end);
  if (stretches.empty()) return Beyond();
  Stretch& next = stretches.front();
  if (next.start != first) return Beyond{{}, next.start};
  return Beyond{std::move(next.clock), next.end == arc.end ? std::string() : next.end};
}

/// Omits the record from a filtered chunk if it can. A corrupt one is sent, and fails there.
bool try_omit(std::string_view key, std::string_view record, const DotSet& common,
              StreamRead& read) {
  if (common.empty()) return false;
  const Result<Object> object = decode_record(SharedBytes(nullptr, record));
  const auto is_common = [&common](const Sibling& value) { return common.contains(value.dot); };
  if (!object || !object->rest.empty() || !std::ranges::all_of(object->live, is_common))
    return false;
  for (const Sibling& value : object->live) {
    read.omitted.push_back(value_hash(key, value.dot));
    read.chunk.omitted.add(read.omitted.back());
  }
  return true;
}

/// The part of `interval` from `dot` on.
DotSet from_dot(const Interval& interval, const Dot& dot) {
  DotSet rest;
  if (dot < Dot{interval.first_actor(), interval.first}) {
    rest.add(interval);
  } else if (dot <= Dot{interval.actor, interval.last}) {
    rest.add(Interval{dot.actor, dot.counter, interval.last});
    if (dot.actor != interval.actor)
      rest.add(Interval{interval.actor, 0, counter_max, dot.actor.boot + 1});
  }
  return rest;
}

DotSet dots_after(const DotSet& dots, std::optional<Dot> after) {
  if (!after) return dots;
  DotSet rest;
  for (const Interval& interval : dots.intervals()) rest.add(from_dot(interval, *after));
  return rest.difference({*after});
}

Result<std::string> record_with_passed(const ArcSnapshot& at, const std::string& key,
                                       const Passed& passed, const DotSet& seen) {
  if (key.empty()) return std::string();  // dots whose keys lie elsewhere
  const auto record = at.db->get(data_table, key, reading(at));
  if (!record) return record.error();
  const DotSet dead = passed.dead_for(key).difference(seen);
  if (dead.empty()) return *record ? std::string((*record)->view()) : std::string();
  Result<Object> object = *record ? decode_record(**record) : Result<Object>(Object());
  if (!object) return object.error();
  object->rest.add(dead);
  std::string bytes;
  for (const SharedBytes& piece : encode_record(*object)) bytes.append(piece.view());
  return bytes;
}

/// The keys of the dots of one interval; false if the log has not got them all.
Result<bool> find_logged(const ArcSnapshot& at, DotLogReader& log, const Interval& interval,
                         Difference& difference) {
  std::uint64_t next = interval.first;
  Result<bool> ours = false;
  const Status read = log.read(interval, [&](const Dot& dot, std::string_view data_key) {
    if (dot.counter != next) return false;
    // Of a key that is counted elsewhere since only the dot is of interest.
    ours = data_key.empty() ? Result<bool>(false) : belongs(at, data_key);
    if (!ours) return false;
    difference[*ours ? std::string(data_key) : std::string()].add(dot);
    ++next;
    return true;
  });
  if (!read) return read.error();
  if (!ours) return ours.error();
  return next == interval.last + 1;
}

}  // namespace

unsigned family_of(const cluster::View& view, const DataKey& key) {
  return view.bucket(key.bucket, key.generation).family();
}

Result<bool> belongs(const ArcSnapshot& at, std::string_view key) {
  const Result<DataKey> parsed = parse_data_key(key);
  if (!parsed) return parsed.error();
  // What a dropped bucket left belongs nowhere: it is removed by itself.
  return family_of(*at.view, *parsed) == at.arc.n &&
         !at.view->is_past(parsed->bucket, parsed->generation);
}

engine::Range arc_range(ArcId arc) {
  engine::Range range;
  put_big64(range.start, ring::first_token(arc.arc, arc.arc_count()));
  if (arc.arc + 1 < arc.arc_count())
    put_big64(range.end, ring::first_token(arc.arc + 1, arc.arc_count()));
  return range;
}

Result<DotSet> clock_in(const ArcSnapshot& at) {
  const auto row = at.db->get(clocks_table, clock_key(at.arc), reading(at));
  if (!row) return row.error();
  if (*row) return decode_clock((*row)->view());
  if (at.arc.parent() == at.arc) return DotSet();
  // A bucket that parted from others may not have taken its part of their clock with it yet.
  const auto shared = at.db->get(clocks_table, clock_key(at.arc.parent()), reading(at));
  if (!shared) return shared.error();
  if (!*shared) return DotSet();
  unsigned parted = 0;
  Result<DotSet> clock = decode_clock((*shared)->view(), &parted);
  if (clock && parted >= cluster::birth_of(at.arc.n)) return DotSet();
  return clock;
}

Result<Passed> passed_in(const ArcSnapshot& at) {
  const auto row = at.db->get(clocks_table, stream_key(at.arc), reading(at));
  if (!row) return row.error();
  return *row ? Passed::decode((*row)->view()) : Result<Passed>(Passed());
}

std::vector<Stretch> record_beyond(ArcId arc, const Passed& passed, const DotSet& seen) {
  if (passed.empty()) return {};
  const engine::Range range = arc_range(arc);
  return passed.beyond(seen, range.start, range.end);
}

Result<Visited> visit_records(const ArcSnapshot& at, const engine::Range& range,
                              const ScanLimits& limits, const RecordVisitor& visit) {
  engine::Range within = arc_range(at.arc);
  if (range.start > within.start) within.start = range.start;
  if (!range.end.empty()) within.end = range.end;
  Visited visited{range.end};
  const auto rows = at.db->scan(data_table, std::move(within), in_passing(at));
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const std::string_view key = rows->key(), record = rows->value();
    const Result<bool> ours = belongs(at, key);
    if (!ours) return ours.error();
    if (visited.bytes >= limits.visited_bytes || (*ours && !visit(key, record))) {
      visited.end = key;
      break;
    }
    visited.bytes += key.size() + record.size();
  }
  if (const Status status = rows->status(); !status) return status.error();
  return visited;
}

std::uint64_t value_hash(std::string_view data_key, const Dot& dot) {
  std::array<char, 16> bytes{};
  store_fixed(bytes.data(), to_integer(dot.actor.node));
  store_fixed(bytes.data() + 4, dot.actor.boot);
  store_fixed(bytes.data() + 8, dot.counter);
  return hash64(data_key, hash64({bytes.data(), bytes.size()}));
}

Result<StreamRead> read_stream(const ArcSnapshot& at, const std::string& start,
                               const DotSet& theirs, const ScanLimits& limits) {
  Result<DotSet> clock = clock_in(at);
  if (!clock) return clock.error();
  Result<Beyond> beyond = beyond_clock(at, *clock, start);
  if (!beyond) return beyond.error();
  clock->add(beyond->dead);
  const DotSet common = clock->intersection(theirs);
  StreamRead read;
  Chunk& chunk = read.chunk;
  std::string records;
  std::size_t bytes = 0;
  const auto add = [&](std::string_view key, std::string_view record) {
    if (chunk.entries.size() >= limits.keys || read.omitted.size() >= limits.omitted_dots)
      return false;
    if (try_omit(key, record, common, read)) return true;
    const std::size_t size = key.size() + record.size();
    if (!chunk.entries.empty() && bytes + size > limits.bytes) return false;
    if (records.empty()) records.reserve(std::min(limits.bytes, size * limits.keys));
    bytes += size;
    chunk.entries.push_back({std::string(key), {}, record.size()});
    records.append(record);
    return true;
  };
  Result<Visited> visited = visit_records(at, {start, beyond->until}, limits, add);
  if (!visited) return visited.error();
  chunk.end = std::move(visited->end);
  read.skipped_bytes = visited->bytes - bytes;
  if (!beyond->dead.empty())
    chunk.entries.insert(chunk.entries.begin(), ChunkEntry{{}, std::move(beyond->dead), 0});
  chunk.records = SharedBytes(std::move(records));
  return read;
}

Result<LogPage> read_log_page(const ArcSnapshot& at, const DotSet& dots, std::optional<Dot> after,
                              const ScanLimits& limits) {
  LogPage page;
  std::size_t bytes = 0;
  const auto add = [&](const Dot& dot, std::string_view data_key) {
    page.more = page.entries.size() >= limits.keys || bytes >= limits.bytes;
    if (!page.more) page.entries.push_back({dot, std::string(data_key)});
    bytes += data_key.size();
    return !page.more;
  };
  const auto snapshot = at.snapshot ? at.snapshot : at.db->snapshot();
  DotLogReader log(*at.db, at.arc, snapshot);
  DotSet covered = dots_after(dots, after);
  for (const Interval& interval : covered.intervals()) {
    if (const Status read = log.read(interval, add); !read) return read.error();
    if (page.more) break;
  }
  if (page.more) covered.subtract(dots_after(covered, page.entries.back().dot));
  const Result<StoredSummary> stored = read_summary(*at.db, at.arc, snapshot.get());
  if (!stored) return stored.error();
  page.summary = stored->summary.restricted_to(covered).encode();
  return page;
}

Result<std::optional<Difference>> find_difference(const ArcSnapshot& at, const DotSet& missing,
                                                  const ScanLimits& limits) {
  if (missing.dot_count() > limits.difference_dots) return std::optional<Difference>();
  Difference difference;
  DotLogReader log(*at.db, at.arc, at.snapshot);
  for (const Interval& interval : missing.intervals()) {
    const Result<bool> whole = find_logged(at, log, interval, difference);
    if (!whole) return whole.error();
    if (!*whole) return std::optional<Difference>();
  }
  const std::string prefix = rest_prefix(at.arc);
  const auto rows = at.db->scan(clocks_table, {prefix, prefix_end(prefix)}, reading(at));
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<std::string_view> key = parse_rest_key(rows->key());
    if (!key) return key.error();
    difference.try_emplace(std::string(*key));
    if (difference.size() > limits.difference_dots) return std::optional<Difference>();
  }
  if (const Status status = rows->status(); !status) return status.error();
  return std::optional<Difference>(std::move(difference));
}

Result<Chunk> read_difference(const ArcSnapshot& at, const Difference& difference,
                              const std::string& start, const ScanLimits& limits) {
  const Result<DotSet> seen = clock_in(at);
  if (!seen) return seen.error();
  const Result<Passed> passed = passed_in(at);
  if (!passed) return passed.error();
  Chunk chunk;
  std::string records;
  std::size_t bytes = 0;
  for (auto entry = difference.lower_bound(start); entry != difference.end(); ++entry) {
    const auto& [key, names] = *entry;
    Result<std::string> record = record_with_passed(at, key, *passed, *seen);
    if (!record) return record.error();
    const std::size_t names_size = names.interval_count() * 20;  // at most, but for actors
    const std::size_t size = key.size() + names_size + record->size();
    const bool full = chunk.entries.size() >= limits.keys || bytes + size > limits.bytes;
    if (full && !chunk.entries.empty()) {
      chunk.end = key;
      break;
    }
    bytes += size;
    chunk.entries.push_back({key, names, record->size()});
    records.append(*record);
  }
  chunk.records = SharedBytes(std::move(records));
  return chunk;
}

Result<FoundKeys> keys_between(const ArcSnapshot& at, const std::string& start,
                               const std::string& end, const ScanLimits& limits) {
  FoundKeys found;
  const auto add = [&](std::string_view key, std::string_view) {
    if (found.keys.size() >= limits.keys) return false;
    found.keys.emplace_back(key);
    return true;
  };
  Result<Visited> visited = visit_records(at, {start, end}, limits, add);
  if (!visited) return visited.error();
  found.end = std::move(visited->end);
  return found;
}

Result<FoundKeys> rows_between(engine::Db& db, engine::TableId table, const engine::Range& range,
                               const ScanLimits& limits) {
  FoundKeys found{{}, range.end};
  const auto rows = db.scan(table, range, {.body = no_bytes});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (found.keys.size() >= limits.keys) {
      found.end = rows->key();
      break;
    }
    found.keys.emplace_back(rows->key());
  }
  if (const Status status = rows->status(); !status) return status.error();
  return found;
}

}  // namespace ouro::kv
