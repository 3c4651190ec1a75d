// The pages of DynamoDB's Query on a simulated node: when they end early, and what they read.
#include "tests/node/sim_cluster.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <sstream>
#include <string>

namespace ouro::node::table_pages_test {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr NodeId only_node{1};
constexpr int item_count = 1500;

/// A table with the indexes `keys` and `all`, which differ only in their projections.
struct Orders {
  Orders() {
    await_serving();
    REQUIRE(transport
                    .ask(0, {"PUT", "/v1/buckets/shop",
                             R"({"type":"dynamodb","conflict":"strong","shards":1})"})
                    .status /
                100 ==
            2);
    cluster.scheduler().run_for(5s);
    json table = json::parse(R"({"TableName":"orders","BillingMode":"PAY_PER_REQUEST",
      "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
      "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"N"},
        {"AttributeName":"shop","AttributeType":"B"},{"AttributeName":"at","AttributeType":"S"}]})");
    json index = json::parse(R"({"KeySchema":[{"AttributeName":"shop","KeyType":"HASH"},
      {"AttributeName":"at","KeyType":"RANGE"}]})");
    for (const bool all : {false, true}) {
      index["IndexName"] = all ? "all" : "keys";
      index["Projection"]["ProjectionType"] = all ? "ALL" : "KEYS_ONLY";
      table["GlobalSecondaryIndexes"].push_back(index);
    }
    call("CreateTable", table);
    cluster.scheduler().run_for(10s);
    for (int first = 0; first < item_count; first += 25) {
      json batch;
      for (int i = first; i < first + 25; ++i) {
        json put;
        json& item = put["PutRequest"]["Item"];
        item["id"]["N"] = std::to_string(i - 700) + ".50";
        item["shop"]["B"] = "AP86";
        item["at"]["S"] = std::to_string(i % 900) + std::string("\0:/", 3);
        item["note"]["S"] = "not projected";
        batch["RequestItems"]["orders"].push_back(put);
      }
      call("BatchWriteItem", batch);
    }
  }

  void await_serving() {
    REQUIRE(cluster.wait(60s, [this] { return cluster.serving().size() == 1; }));
    cluster.scheduler().run_for(5s);
  }

  json call(const std::string& operation, const json& parameters) {
    consistency::RestRequest request("POST", "/v1/dynamodb/shop", parameters.dump());
    request.fields = {{"Content-Type", "application/x-amz-json-1.0"},
                      {"X-Amz-Target", "DynamoDB_20120810." + operation}};
    request.timeout = 30s;
    const consistency::RestResponse response = transport.ask(0, request);
    INFO(operation << ": " << response.body.substr(0, 300));
    REQUIRE(response.status == 200);
    return json::parse(response.body);
  }

  /// The blocks that the strong database has been asked for.
  double blocks_read() {
    std::istringstream metrics(transport.ask(0, {"GET", "/metrics"}).body);
    double sum = 0;
    for (std::string line; std::getline(metrics, line);)
      if ((line.starts_with("ouro_storage_cache_hits_total") ||
           line.starts_with("ouro_storage_cache_misses_total")) &&
          line.contains("\"strong\""))
        sum += std::stod(line.substr(line.rfind(' ')));
    return sum;
  }

  SimCluster cluster{1, {.nodes = 1, .n = 1}};
  SimTransport transport{cluster};
};

json query_of(const std::string& index) {
  json query = json::parse(R"({"TableName":"orders","KeyConditionExpression":"shop = :s",
    "ExpressionAttributeValues":{":s":{"B":"AP86"}}})");
  query["IndexName"] = index;
  return query;
}

TEST_CASE("a page of a table ends early only if it would otherwise fail", "[table_pages]") {
  Orders orders;
  for (const std::string index : {"keys", "all"}) {
    CAPTURE(index);
    json query = query_of(index);
    sim::LaneTiming& lanes = orders.cluster.machine(only_node).lane_timing();
    lanes = {20ms, 20ms};
    const json whole = orders.call("Query", query);
    REQUIRE(whole.at("Count") == item_count);
    CHECK(!whole.contains("LastEvaluatedKey"));

    lanes = {4s, 4s};
    json items = json::array();
    int pages = 0;
    for (bool more = true; more; ++pages) {
      const json page = orders.call("Query", query);
      for (const json& item : page.at("Items")) items.push_back(item);
      more = page.contains("LastEvaluatedKey");
      if (more) query["ExclusiveStartKey"] = page.at("LastEvaluatedKey");
    }
    CHECK(pages > 1);
    CHECK((items == whole.at("Items")));
  }
}

TEST_CASE("a keys-only index is listed without reading its items", "[table_pages]") {
  Orders orders;
  orders.cluster.shut_down(only_node);
  orders.cluster.start(only_node);
  orders.await_serving();
  const double at_first = orders.blocks_read();
  json expected = orders.call("Query", query_of("all")).at("Items");
  const double with_items = orders.blocks_read();
  const json listed = orders.call("Query", query_of("keys")).at("Items");
  REQUIRE(with_items - at_first >= item_count);
  CHECK(orders.blocks_read() - with_items < item_count / 2.0);
  REQUIRE(expected.size() == item_count);
  for (json& item : expected) item.erase("note");
  CHECK((listed == expected));
}

}  // namespace
}  // namespace ouro::node::table_pages_test
