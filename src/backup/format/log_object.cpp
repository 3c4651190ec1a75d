#include "backup/format/log_object.hpp"

#include "base/coding.hpp"

#include <algorithm>

namespace ouro::backup {
namespace {

void put_bucket_log(std::string& out, const BucketLog& log) {
  put_varint(out, (log.followed ? 1 : 0) + (log.strong ? 2 : 0));
  for (const std::uint64_t number : {log.generation, log.since, log.reached, log.started})
    put_varint(out, number);
  put_sized(out, log.cursor);
  put_varint(out, log.intervals.size());
  for (const LogInterval& interval : log.intervals) {
    put_sized(out, interval.base);
    for (const std::uint64_t number : {interval.first, interval.last, interval.from, interval.to})
      put_varint(out, number);
    put_varint(out, interval.open ? 1 : 0);
  }
  put_varint(out, log.points.size());
  for (const LogPoint& point : log.points) {
    put_varint(out, point.time);
    put_varint(out, point.complete_to);
  }
  put_varint(out, log.definitions.size());
  for (const LoggedDefinition& definition : log.definitions) {
    put_varint(out, definition.time);
    put_sized(out, definition.bytes);
  }
  put_sized(out, log.changes);
}

BucketLog read_bucket_log(Reader& reader) {
  BucketLog log;
  const std::uint64_t flags = reader.varint_up_to(3);
  log.followed = (flags & 1) != 0;
  log.strong = (flags & 2) != 0;
  for (std::uint64_t* const number : {&log.generation, &log.since, &log.reached, &log.started})
    *number = reader.varint();
  log.cursor = reader.sized();
  log.intervals.resize(reader.varint_up_to(log_entries_max));
  for (LogInterval& each : log.intervals) {
    each.base = reader.sized();
    for (std::uint64_t* const number : {&each.first, &each.last, &each.from, &each.to})
      *number = reader.varint();
    each.open = reader.varint_up_to(1) == 1;
  }
  log.points.resize(reader.varint_up_to(log_entries_max));
  for (LogPoint& point : log.points) {
    point.time = reader.varint();
    point.complete_to = reader.varint();
  }
  log.definitions.resize(reader.varint_up_to(log_entries_max));
  for (LoggedDefinition& definition : log.definitions) {
    definition.time = reader.varint();
    definition.bytes = reader.sized();
  }
  log.changes = reader.sized();
  return log;
}

}  // namespace

std::string seal_log_object(const LogObject& object, const MasterKey* key, Random& random) {
  std::string content;
  put_fixed(content, object.founding);
  put_varint(content, object.sequence);
  content += view_of(object.predecessor);
  put_varint(content, object.buckets.size());
  for (const auto& [name, log] : object.buckets) {
    put_sized(content, name);
    put_bucket_log(content, log);
  }
  return seal_object({ObjectKind::log, {}, content}, key, random);
}

Result<LogObject> open_log_object(const Envelope& envelope, const MasterKey* key) {
  const Result<std::string> content = open_object(envelope, key, object_size_max);
  if (!content) return content.error();
  Reader reader(*content);
  LogObject object;
  object.founding = reader.fixed<std::uint64_t>();
  object.sequence = reader.varint();
  std::ranges::copy(reader.bytes(object.predecessor.size()), object.predecessor.begin());
  for (std::uint64_t left = reader.varint_up_to(log_buckets_max); left > 0 && reader.ok(); --left) {
    const std::string name(reader.sized());
    if (!object.buckets.emplace(name, read_bucket_log(reader)).second) reader.fail();
  }
  if (!reader.finished()) return Error{ErrorCode::corruption, "it does not decode"};
  return object;
}

}  // namespace ouro::backup
