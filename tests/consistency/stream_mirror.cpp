#include "tests/consistency/stream_mirror.hpp"

namespace ouro::consistency {
namespace {

std::string name_of_item(const Json& item) { return item.at("p").dump() + item.at("s").dump(); }

}  // namespace

Task<bool> StreamMirror::poll(bool healthy) {
  if (trimmed_ || std::exchange(polling_, true)) co_return false;
  const bool advanced = co_await poll_shards(healthy);
  polling_ = false;
  co_return advanced;
}

Task<void> StreamMirror::verify(std::size_t changes) {
  // A shard may split between its description and its last page, so one idle round proves nothing.
  for (unsigned idle = 0; idle < 2;) {
    const bool advanced = co_await poll(true);
    idle = advanced ? 0 : idle + 1;
  }
  SdkCall scan("Scan", {{"TableName", table_}});
  const auto stored = co_await sdk_.read_all(scan, true);
  if (trimmed_ || !sdk_.check(scan)) co_return;
  bool equal = stored->size() == items_.size();
  for (const Json& item : *stored)
    equal = equal && items_.value(name_of_item(item), Json()) == item;
  client_.expect(equal, "the mirror of a stream equals its table", items_.dump());
  client_.expect(records_ == changes, "a stream has each change once",
                 Json{{"records", records_}, {"changes", changes}}.dump());
}

Task<bool> StreamMirror::poll_shards(bool healthy) {
  if (arn_.empty()) {
    SdkCall list("ListStreams", {{"TableName", table_}});
    const bool listed = co_await send(list, healthy);
    if (!listed) co_return false;
    arn_ = list.response.at("Streams").at(0).at("StreamArn").get<std::string>();
  }
  bool advanced = false;
  for (Json request{{"StreamArn", arn_}, {"Limit", 20}};;) {
    SdkCall describe("DescribeStream", request);
    const bool described = co_await send(describe, healthy);
    if (!described) co_return advanced;
    const Json& stream = describe.response.at("StreamDescription");
    for (const Json& shard : stream.at("Shards")) {
      const bool read = co_await read_page(shard, healthy);
      advanced = advanced || read;
    }
    if (!stream.contains("LastEvaluatedShardId")) co_return advanced;
    request["ExclusiveStartShardId"] = stream.at("LastEvaluatedShardId");
  }
}

Task<bool> StreamMirror::read_page(Json described, bool healthy) {
  Shard& shard = shards_[described.at("ShardId").get<std::string>()];
  const std::string parent = described.value("ParentShardId", "");
  if (shard.finished || (!parent.empty() && !shards_[parent].finished)) co_return false;
  if (!parent.empty() && !shard.has_records) shard.last = shards_[parent].last;
  if (shard.iterator.empty() || client_.random().one_in(8)) {
    SdkCall seek("GetShardIterator", {{"StreamArn", arn_}, {"ShardId", described.at("ShardId")}});
    seek.request["ShardIteratorType"] =
        shard.has_records ? "AFTER_SEQUENCE_NUMBER" : "AT_SEQUENCE_NUMBER";
    seek.request["SequenceNumber"] =
        described.at("SequenceNumberRange").at("StartingSequenceNumber");
    if (shard.has_records) seek.request["SequenceNumber"] = shard.last;
    const bool found = co_await send(seek, healthy);
    if (!found) co_return false;
    shard.iterator = seek.response.at("ShardIterator").get<std::string>();
  }
  SdkCall get("GetRecords", {{"ShardIterator", std::exchange(shard.iterator, "")}});
  if (client_.random().one_in(2)) get.request["Limit"] = 1 + client_.random().below(3);
  const bool read = co_await send(get, healthy);
  if (!read) co_return get.error == "ExpiredIteratorException";
  for (const Json& record : get.response.at("Records")) apply(record, shard);
  shard.iterator = get.response.value("NextShardIterator", "");
  shard.finished = shard.iterator.empty();
  co_return shard.finished || !get.response.at("Records").empty();
}

Task<bool> StreamMirror::send(SdkCall& call, bool healthy) {
  call.service = "DynamoDBStreams";
  co_await sdk_.send(call, healthy);
  if (call.error == "TrimmedDataAccessException" && client_.facts().disks_were_full)
    trimmed_ = true;
  const bool succeeded = !trimmed_ && sdk_.check(call, {"ExpiredIteratorException"});
  co_return succeeded;
}

void StreamMirror::apply(const Json& record, Shard& shard) {
  const Json& change = record.at("dynamodb");
  const std::string name = name_of_item(change.at("Keys"));
  const std::string number = change.at("SequenceNumber");
  client_.expect(number > shard.last, "sequence numbers ascend across splits", record.dump());
  client_.expect(change.value("OldImage", Json()) == items_.value(name, Json()),
                 "each old image equals the previous new one", record.dump());
  items_.erase(name);
  if (change.contains("NewImage")) items_[name] = change.at("NewImage");
  shard.last = number;
  shard.has_records = true;
  ++records_;
}

}  // namespace ouro::consistency
