// The pure parts of DynamoDB Streams, and of the settings that a cluster must meet.
#include "api/dynamodb/streams/stream_json.hpp"
#include "api/dynamodb/streams/stream_records.hpp"
#include "api/dynamodb/tables/table_lifecycle.hpp"
#include "api/dynamodb/tables/table_protection.hpp"
#include "api/http/json_parts.hpp"
#include "api/monitoring/documents/encryption_json.hpp"
#include "dynamodb/keys.hpp"
#include "dynamodb/number.hpp"
#include "tests/support/catch.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::api::ddb::dynamodb_streams_test {

using strong::StreamPage;

template <class T>
T valid(const Expected<T>& result) {
  REQUIRE(result.has_value());
  return *result;
}

cluster::TableDefinition streamed() {
  return {.name = "orders",
          .id = 1,
          .epoch = 7,
          .key = {{{"id"}}},
          .stream = cluster::TableStream{2, cluster::StreamView::new_and_old_images, 5000}};
}

/// Shard 0 has split before position 20, by a clock that was behind.
std::map<unsigned, StreamPage> after_split() {
  return {{0, {.spans = {{0, 10, 1000, 20}, {1, 20, 2000}}, .latest = 30}},
          {1, {.spans = {{1, 1, 2000}}}}};
}

TEST_CASE("the children of a stream's shard sort after it, and are paged and filtered") {
  CHECK(trace_lineage(streamed(), {{0, after_split().at(0)}}).missing == std::vector{1U});
  const Lineage lineage = trace_lineage(streamed(), after_split());
  const auto describe = [&lineage](const DescribeStreamRequest& request) -> Json {
    return Json::parse(
        stream_description_json("b", streamed(), lineage, request))["StreamDescription"];
  };
  const std::string root = "shardId-00000000000000005000-00000000";
  Json first = describe({.limit = 1}), children = describe({.parent = root, .limit = 2});
  CHECK(first.value("LastEvaluatedShardId", "") == root);
  CHECK(children.dump() == describe({.after = root, .limit = 100}).dump());
  REQUIRE(children["Shards"].size() == 2);
  CHECK(children["Shards"][1]["SequenceNumberRange"]["StartingSequenceNumber"].get<std::string>() >
        first["Shards"][0]["SequenceNumberRange"]["EndingSequenceNumber"].get<std::string>());
}

TEST_CASE("a shard that split before it logged a stream has an empty parent") {
  auto reports = after_split();
  reports[0].spans.erase(reports[0].spans.begin());
  CHECK(trace_lineage(streamed(), reports).shards.size() == 3);
  CHECK(!valid(iterator_after(streamed(), {}, reports[0])));
  reports[1].spans.clear();
  CHECK(trace_lineage(streamed(), reports).shards.empty());
}

TEST_CASE("an iterator ends only at the end of a closed shard, and fails beyond it") {
  StreamPage page = after_split().at(0);
  page.next = {19, 3};
  CHECK((valid(iterator_after(streamed(), {}, page)).value().from == page.next));
  page.next = {20, 0};
  CHECK(!valid(iterator_after(streamed(), {}, page)));
  CHECK(iterator_after(streamed(), {.from = strong::StreamPosition{21}}, page).error().type ==
        trimmed_data().type);
}

TEST_CASE("a sequence number is valid only in its shard, and can resume between records") {
  const StreamPage report = after_split().at(0);
  IteratorRequest request{.type = IteratorRequest::Type::at,
                          .sequence_number = sequence_number(*streamed().stream, {}, {12, 3})};
  CHECK((valid(seek_shard(streamed(), {}, request, report)).from == strong::StreamPosition{12, 2}));
  CHECK(seek_shard(streamed(), {0, 1}, request, report).error().type == invalid("").type);
  for (const strong::StreamPosition next :
       {strong::StreamPosition{12, 1}, strong::StreamPosition{20, 0}}) {
    request.sequence_number = resuming_number(*streamed().stream, {}, next);
    CHECK((valid(seek_shard(streamed(), {}, request, report)).from == next));
  }
}

TEST_CASE("a shard iterator lasts 15 minutes, and names a possible shard") {
  const auto error_at = [](const ShardIterator& iterator, WallTime now) {
    const std::string text = Json{{"ShardIterator", shard_iterator_text(iterator)}}.dump();
    RequestBody body("b");
    REQUIRE(!body.parse(text));
    return std::string(parse_get_records(body.root(), now).error().type);
  };
  const ShardIterator iterator{.table = "orders", .issued = 1000};
  CHECK(error_at(iterator, 0).empty());
  CHECK(error_at(iterator, 900'001'000).empty());
  CHECK(error_at(iterator, 900'001'001) == "ExpiredIteratorException");
  CHECK(error_at({.table = "orders", .shard = {2, 1}}, 0) == "ValidationException");
  CHECK(error_at({.table = "orders", .shard = {0, 40}}, 0) == "ValidationException");
}

TEST_CASE("the record of an expiry names the service, and needs its old image") {
  strong::StreamRecord expiry{
      .key = dynamodb::partition_prefix("orders", {dynamodb::Type::string, "a"}),
      .existed = true,
      .deleted = true,
      .cause = strong::ChangeCause::expiry};
  CHECK(stream_records_json(streamed(), {}, {expiry}, {}).has_error());
  expiry.old_value = SharedBytes(nullptr, R"({"id":"a","n":1})");
  Json record = Json::parse(valid(stream_records_json(streamed(), {}, {expiry}, {})))["Records"][0];
  CHECK(record.value("eventName", "") == "REMOVE");
  CHECK(record["userIdentity"].value("PrincipalId", "") == "dynamodb.amazonaws.com");
  CHECK(record["dynamodb"]["OldImage"].dump() == R"({"id":{"S":"a"},"n":{"N":"1"}})");
  CHECK(record["dynamodb"].value("SizeBytes", 0) == 9);
}

TEST_CASE("the key attributes of a record are decoded from its stored key") {
  const cluster::KeySchema schema{
      {{"p", cluster::KeyType::binary}, {"s", cluster::KeyType::number}}};
  for (const char* number : {"0", "1", "-1", "120", "-0.0305", "1e-130", "-9.9e125", "9.9e125"}) {
    const dynamodb::Item item{{"p", {dynamodb::Type::binary, "1:/\xff"}},
                              {"s", {dynamodb::Type::number, *dynamodb::canonical_number(number)}}};
    const std::string key = *dynamodb::encode_key("orders", schema, item);
    CHECK((dynamodb::decode_key("orders", schema, key) == item));
    CHECK(!dynamodb::decode_key("others", schema, key));
    for (std::size_t size = 0; size < key.size(); ++size)
      CHECK((dynamodb::decode_key("orders", schema, key.substr(0, size)) != item));
  }
}

TEST_CASE("a table is not settled until every shard has logged its stream") {
  cluster::TableDefinition table = streamed();
  table.phase = cluster::TablePhase::active;
  table.stream_pending = true;
  CHECK(!is_settled(with_progress(table, {6}).value()));
  CHECK(is_settled(with_progress(table, {7}).value()));
}

TEST_CASE("only a new setting of a table needs every member to confirm its encryption") {
  const auto state = std::make_shared<cluster::State>();
  cluster::TableDefinition table = streamed();
  table.protection.encrypted = true;
  const auto offer = [&state](const char* vitals) {
    return ProtectionOffer{state, "b", false, encryption_gaps(*state, {{"n7", 0, vitals, ""}})};
  };
  CHECK(!offer(R"({"encrypted":true})").admit({}, table));
  for (const char* vitals : {"{}", ""}) {
    CHECK(offer(vitals).admit({}, table).value().problem.detail.contains("n7"));
    CHECK(!offer(vitals).admit(table.protection, table));
  }
}

TEST_CASE("a node with a master key counts as encrypted only after a scan without plain data") {
  EncryptionStatus status;
  status.active_key = "k";
  CHECK(!is_fully_encrypted(status));
  status.keys.push_back({.id = "plain", .bytes = 1});
  CHECK(!is_fully_encrypted(status));
  status.keys.back().bytes = 0;
  CHECK(is_fully_encrypted(status));
}

}  // namespace ouro::api::ddb::dynamodb_streams_test
