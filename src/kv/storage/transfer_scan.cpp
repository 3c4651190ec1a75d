#include "kv/storage/transfer_scan.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "kv/model/object.hpp"
#include "kv/model/stretches.hpp"
#include "kv/storage/dot_log_reader.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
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

/// The arc's keys from `start` on.
engine::Range from(const ArcSnapshot& at, const std::string& start) {
  engine::Range range = arc_range(at.arc);
  if (start > range.start) range.start = start;
  return range;
}

/// What this replica's own streams have passed over from a key on, and its clock does not say yet.
struct Beyond {
  DotSet dead;        ///< For all keys there, unless they are live.
  std::string until;  ///< Another key, from which on that is different; empty: none.
};

Result<Beyond> beyond_clock(const ArcSnapshot& at, const std::string& start) {
  Beyond beyond;
  const auto row = at.db->get(clocks_table, stream_key(at.arc), reading(at));
  if (!row) return row.error();
  if (!*row) return beyond;
  const Result<std::vector<Stretch>> stretches = stretches_of((*row)->view());
  if (!stretches) return stretches.error();
  const Result<DotSet> seen = clock_in(at);
  if (!seen) return seen.error();
  for (const Stretch& stretch : *stretches) {
    if (seen->covers(stretch.clock)) continue;
    if (stretch.contains(start)) beyond.dead.add(stretch.clock.difference(*seen));
    for (const std::string& bound : {stretch.start, stretch.end})
      if (bound > start && (beyond.until.empty() || bound < beyond.until)) beyond.until = bound;
  }
  return beyond;
}

/// Is the key counted in this (arc, N)? The range sees to the arc.
Result<bool> belongs(const ArcSnapshot& at, std::string_view key) {
  const Result<DataKey> parsed = parse_data_key(key);
  if (!parsed) return parsed.error();
  // What a dropped bucket left belongs nowhere: it is removed by itself.
  return family_of(*at.view, *parsed) == at.arc.n &&
         !at.view->is_past(parsed->bucket, parsed->generation);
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

/// Values that expire are left out, for each replica forgets them in its own time.
std::uint64_t content_hash(std::string_view key, const Object& object) {
  const std::uint64_t nothing = hash64(key);
  std::uint64_t hash = nothing;
  for (const Sibling& sibling : object.live) {
    if (sibling.expires != 0) continue;
    std::string dot;
    put_fixed(dot, to_integer(sibling.dot.actor.node));
    put_fixed(dot, sibling.dot.actor.boot);
    put_fixed(dot, sibling.dot.counter);
    hash = hash64(sibling.value, hash64(dot, hash));
  }
  return hash == nothing ? 0 : hash;
}

}  // namespace

unsigned family_of(const cluster::View& view, const DataKey& key) {
  return view.bucket(key.bucket, key.generation).family();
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

Result<Chunk> read_stream(const ArcSnapshot& at, const std::string& start,
                          const ScanLimits& limits) {
  engine::Range range = from(at, start);
  Result<Beyond> beyond = beyond_clock(at, range.start);
  if (!beyond) return beyond.error();
  Chunk chunk;
  if (!beyond->until.empty() && (range.end.empty() || beyond->until < range.end))
    range.end = chunk.end = beyond->until;
  std::string records;
  std::size_t bytes = 0, visited = 0;
  const auto rows = at.db->scan(data_table, range, in_passing(at));
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const std::size_t size = rows->key().size() + rows->value().size();
    const Result<bool> ours = belongs(at, rows->key());
    if (!ours) return ours.error();
    const bool full = chunk.entries.size() >= limits.keys ||
                      (!chunk.entries.empty() && *ours && bytes + size > limits.bytes);
    if (full || visited >= limits.visited_bytes) {
      chunk.end = rows->key();
      break;
    }
    visited += size;
    if (!*ours) continue;
    bytes += size;
    chunk.entries.push_back({std::string(rows->key()), {}, rows->value().size()});
    records.append(rows->value());
  }
  if (const Status status = rows->status(); !status) return status.error();
  if (!beyond->dead.empty())
    chunk.entries.insert(chunk.entries.begin(), ChunkEntry{{}, std::move(beyond->dead), 0});
  chunk.records = SharedBytes(std::move(records));
  return chunk;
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
  engine::Range range = from(at, start);
  if (!end.empty()) range.end = end;
  FoundKeys found{{}, end};
  std::size_t visited = 0;
  const auto rows = at.db->scan(data_table, range, reading(at));
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (found.keys.size() >= limits.keys || visited >= limits.visited_bytes) {
      found.end = rows->key();
      break;
    }
    visited += rows->key().size() + rows->value().size();
    const Result<bool> ours = belongs(at, rows->key());
    if (!ours) return ours.error();
    if (*ours) found.keys.emplace_back(rows->key());
  }
  if (const Status status = rows->status(); !status) return status.error();
  return found;
}

Result<FoundKeys> rows_between(engine::Db& db, engine::TableId table, const engine::Range& range,
                               const ScanLimits& limits) {
  FoundKeys found{{}, range.end};
  const auto rows = db.scan(table, range);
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

Result<ContentSum> add_content(const ArcSnapshot& at, ContentSum sum, const ScanLimits& limits) {
  std::size_t visited = 0;
  const auto rows = at.db->scan(data_table, from(at, sum.next), in_passing(at));
  sum.next.clear();
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (visited >= limits.visited_bytes) {
      sum.next = rows->key();
      break;
    }
    const std::size_t size = rows->key().size() + rows->value().size();
    visited += size;
    const Result<bool> ours = belongs(at, rows->key());
    if (!ours) return ours.error();
    if (!*ours) continue;
    const Result<Object> object = decode_record(SharedBytes(nullptr, rows->value()));
    if (!object) return object.error();
    if (object->live.empty()) continue;
    sum.hash += content_hash(rows->key(), *object);
    ++sum.keys;
    sum.bytes += size;
  }
  if (const Status status = rows->status(); !status) return status.error();
  return sum;
}

}  // namespace ouro::kv
