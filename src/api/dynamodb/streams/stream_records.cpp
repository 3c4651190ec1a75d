#include "api/dynamodb/streams/stream_records.hpp"

#include "api/dynamodb/json_output.hpp"
#include "dynamodb/keys.hpp"
#include "dynamodb/stored.hpp"
#include "dynamodb/wire.hpp"

#include <fmt/core.h>

namespace ouro::api::ddb {
namespace {

/// The member "dynamodb" of a record.
bool append_item_change(std::string& out, const cluster::TableDefinition& table, StreamShard shard,
                        const strong::StreamRecord& record) {
  const cluster::TableStream& stream = *table.stream;
  const std::optional<dynamodb::Item> key = dynamodb::decode_key(table.name, table.key, record.key);
  if (!key) return false;
  out += '{';
  begin_member(out, "ApproximateCreationDateTime") += std::to_string(record.stamp / 1'000'000);
  dynamodb::append_wire(begin_member(out, "Keys"), *key);
  std::size_t new_size = 0, old_size = 0;
  if (stream.has_new_images() && !record.deleted &&
      !dynamodb::append_stored_as_wire(begin_member(out, "NewImage"), record.new_value.view(),
                                       &new_size))
    return false;
  if (stream.has_old_images() && record.existed &&
      !dynamodb::append_stored_as_wire(begin_member(out, "OldImage"), record.old_value.view(),
                                       &old_size))
    return false;
  put_json_text(begin_member(out, "SequenceNumber"),
                sequence_number(stream, shard, {record.at.position, record.at.index + 1}));
  begin_member(out, "SizeBytes") += std::to_string(dynamodb::size_of(*key) + new_size + old_size);
  put_json_text(begin_member(out, "StreamViewType"), stream_view_name(stream.view));
  out += '}';
  return true;
}

/// 32 hexadecimal digits, which are unique within the stream.
std::string stream_event_id(const cluster::TableStream& stream, StreamShard shard,
                            strong::StreamPosition at) {
  return fmt::format("{:010x}{:02x}{:016x}{:04x}", stream.id >> 24, shard.number, at.position,
                     at.index);
}

std::string_view stream_event_name(const strong::StreamRecord& record) {
  if (record.deleted) return "REMOVE";
  return record.existed ? "MODIFY" : "INSERT";
}

}  // namespace

Expected<std::string> stream_records_json(const cluster::TableDefinition& table, StreamShard shard,
                                          const std::vector<strong::StreamRecord>& records,
                                          const std::optional<ShardIterator>& next) {
  std::string out = R"({"Records":[)";
  for (const strong::StreamRecord& record : records) {
    begin_element(out) +=
        R"({"awsRegion":"us-east-1","eventSource":"aws:dynamodb","eventVersion":"1.1")";
    put_json_text(begin_member(out, "eventID"), stream_event_id(*table.stream, shard, record.at));
    put_json_text(begin_member(out, "eventName"), stream_event_name(record));
    if (record.cause == strong::ChangeCause::expiry)
      begin_member(out, "userIdentity") +=
          R"({"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"})";
    if (!append_item_change(begin_member(out, "dynamodb"), table, shard, record))
      return corrupt_item();
    out += '}';
  }
  out += ']';
  if (next) put_json_text(begin_member(out, "NextShardIterator"), shard_iterator_text(*next));
  if (next && next->from)
    put_json_text(begin_member(out, "OuroSequenceNumber"),
                  resuming_number(*table.stream, shard, *next->from));
  out += '}';
  return out;
}

}  // namespace ouro::api::ddb
