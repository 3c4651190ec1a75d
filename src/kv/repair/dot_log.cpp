#include "kv/repair/dot_log.hpp"

#include "kv/model/exact_difference.hpp"
#include "kv/model/object.hpp"
#include "kv/model/partial_record.hpp"
#include "kv/storage/dot_log_reader.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>

namespace ouro::kv {
namespace {

engine::Range rows_of(ArcId arc, const Interval& interval) {
  return {change_key(arc, {interval.first_actor(), interval.first}),
          change_key(arc, {interval.actor, interval.last}) + '\0'};
}

/// The part of an interval up to a dot in it.
DotSet up_to(const Interval& interval, const Dot& dot) {
  DotSet part;
  part.add(Interval{dot.actor, interval.closed() ? 1 : interval.first, dot.counter});
  if (interval.closed() && dot.actor.boot > interval.since)
    part.add(Interval{{dot.actor.node, dot.actor.boot - 1}, 0, counter_max, interval.since});
  return part;
}

/// When the key's newest value was written; 0 if it has none.
Result<WallTime> newest_value(engine::Db& db, std::string_view data_key) {
  const auto record = db.get(data_table, data_key, {.body = no_bytes});
  if (!record) return record.error();
  if (!*record) return WallTime{0};
  const Result<Object> object = decode_any_record(**record);
  if (!object) return object.error();
  WallTime newest = 0;
  for (const Sibling& sibling : object->live) newest = std::max(newest, date_of(sibling));
  return newest;
}

}  // namespace

Result<LoggedRows> logged_rows(engine::Db& db, ArcId arc, const DotSet& dots,
                               std::size_t rows_max) {
  LoggedRows found;
  found.rest = dots;
  for (const Interval& interval : dots.intervals()) {
    const auto rows = db.scan(changes_table, rows_of(arc, interval));
    for (rows->seek_to_first(); rows->valid(); rows->next()) {
      const Result<ChangeKey> change = parse_change_key(rows->key());
      if (!change) return change.error();
      const std::size_t bytes = rows->key().size() + rows->value().size();
      found.rows.push_back({change->dot, static_cast<std::uint32_t>(bytes)});
      if (const Result<DataKey> key = parse_data_key(rows->value()))
        found.rows.back().bucket = bucket_hash(key->bucket);
      if (found.rows.size() < rows_max) continue;
      found.rest = exact_difference(found.rest, up_to(interval, change->dot));
      return found;
    }
    if (const Status status = rows->status(); !status) return status.error();
    DotSet done;
    done.add(interval);
    found.rest.subtract(done);
  }
  return found;
}

Result<LoggedWrites> logged_writes(engine::Db& db, ArcId arc, std::string_view data_key,
                                   LoggedLimits limits) {
  LoggedWrites found;
  std::size_t read = 0, writes = 0;
  const Status status = DotLogReader(db, arc).read_all([&](const Dot& dot, std::string_view key) {
    found.all = read++ < limits.rows && writes < limits.dots;
    if (!found.all || key != data_key) return found.all;
    found.dots.add(dot);
    ++writes;
    return true;
  });
  if (!status) return status.error();
  return found;
}

// A row has no time. But the newest value of its key is the write's own, or a later one's.
Result<WallTime> oldest_write(engine::Db& db, ArcId arc, const DotSet& dots, std::size_t rows_max) {
  const std::size_t each = std::max<std::size_t>(1, rows_max / (dots.interval_count() + 1));
  WallTime oldest = 0;
  std::size_t looked = 0;
  for (const Interval& interval : dots.intervals()) {
    if (looked >= rows_max) break;
    const auto rows = db.scan(changes_table, rows_of(arc, interval));
    rows->seek_to_first();
    for (std::size_t i = 0; i < each && rows->valid(); ++i, ++looked, rows->next()) {
      if (rows->value().empty()) continue;  // of a key that is counted elsewhere
      const Result<WallTime> written = newest_value(db, rows->value());
      if (!written) return written.error();
      if (*written != 0) oldest = oldest == 0 ? *written : std::min(oldest, *written);
    }
    if (const Status status = rows->status(); !status) return status.error();
  }
  return oldest;
}

}  // namespace ouro::kv
