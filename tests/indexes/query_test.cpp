// Indexes and queries through the REST API of a simulated cluster, case by case.
#include "kv/model/index/index_schema.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/model/types/document.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/local_indexes.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"
#include "sim/run.hpp"
#include "tests/indexes/query_nodes.hpp"
#include "tests/node/region_stage.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

namespace ouro::node::query_test {
namespace {

TEST_CASE("a query without an index sees every sibling, and counts every value", "[query]") {
  Nodes t;
  const json absent =
      t.ok("POST", "/v1/batch", R"({"ops":[{"op":"get","bucket":"b","key":"order"}]})");
  for (const char* const value : {R"({"state":"disputed"})", R"({"state":"paid"})"}) {
    consistency::RestRequest put("PUT", "/v1/kv/b/order", value);
    put.fields = {{"Ouro-Context", absent.at("results").at(0).at("context")}};
    REQUIRE(t.send(put).status / 100 == 2);
  }
  t.ok("PUT", "/v1/kv/b/text", "not JSON");
  CHECK(t.keys("b", R"({"where":{"state":"disputed"}})") == Keys{"order"});
  CHECK(t.ok("POST", "/v1/query/b", R"({"count":true})").at("count") == 2);
  CHECK(
      t.ok("POST", "/v1/query/b", R"({"count":true,"where":{"a":{"exists":false}}})").at("count") ==
      1);
}

TEST_CASE("a query lists, projects and counts its matches", "[query]") {
  Nodes t;
  t.ok("PUT", "/v1/kv/b/o1", R"({"customer":"ann","at":"2026-01","total":1.50})");
  t.ok("PUT", "/v1/kv/b/text", "not JSON");
  t.declare("b/recent", R"({"fields":["customer","-at"]})");
  t.ok("PUT", "/v1/kv/b/o2", R"({"customer":"ann","at":"2026-03","total":9})");
  t.ok("PUT", "/v1/kv/b/o3", R"({"customer":"bob","at":"2026-02"})");
  CHECK(t.keys("b/recent", R"({"limit":1})") == Keys{"o2", "o1", "o3"});
  CHECK(t.keys("b/recent", R"({"limit":1,"reverse":true})") == Keys{"o3", "o1", "o2"});
  CHECK(t.keys("b", R"({"where":{"customer":"ann"},"limit":1})") == Keys{"o1", "o2"});
  CHECK(t.keys("b", R"({"limit":1,"reverse":true})") == Keys{"o3", "o2", "o1"});

  const std::string query = R"({"where":{"customer":"ann","at":{"lt":"2026-02"}},)";
  const std::string page =
      t.send({"POST", "/v1/query/b/recent", query + R"("fields":["total"]})"}).body;
  CHECK(page.ends_with(R"("document":{"total":1.50}}],"more":false,"examined":1})"
                       "\n"));
  CHECK(t.ok("POST", "/v1/query/b/recent", query + R"("count":true})") ==
        json{{"count", 1}, {"more", false}, {"examined", 1}});
}

TEST_CASE("wrong requests get their errors", "[query]") {
  Nodes t(1);
  t.fill(3);
  t.declare("b/n", R"({"fields":["n"]})");
  CHECK(t.send({"PUT", "/v1/indexes/b/n", R"({"fields":["n"]})"}).status == 200);
  CHECK(t.problem("PUT", "/v1/indexes/b/n", R"({"fields":["-n"]})") == "409 exists");
  CHECK(t.problem("PUT", "/v1/indexes/b/x", R"({"fields":["a..b"]})") == "400 bad_body");
  CHECK(t.problem("PUT", "/v1/indexes/b/x", R"({"fields":["a","b","c","d","e"]})") ==
        "422 refused");
  CHECK(t.problem("DELETE", "/v1/indexes/b/x") == "404 unknown_index");
  CHECK(t.problem("POST", "/v1/query/b/x", "{}") == "404 unknown_index");
  CHECK(t.problem("POST", "/v1/query/b/n", R"({"prefix":"k"})") == "400 bad_body");
  CHECK(t.problem("PUT", "/v1/buckets/b", R"({"type":"set"})") == "422 refused");
  t.ok("PUT", "/v1/buckets/c", R"({"type":"counter"})");
  CHECK(t.problem("PUT", "/v1/indexes/c/x", R"({"fields":["a"]})") == "409 wrong_type");
  CHECK(t.problem("POST", "/v1/query/c", "{}") == "409 wrong_type");

  const json cursor = t.ok("POST", "/v1/query/b/n", R"({"limit":1})").at("cursor");
  const std::string next = json{{"cursor", cursor}}.dump();
  CHECK(t.problem("POST", "/v1/query/b/n", json{{"cursor", cursor}, {"reverse", true}}.dump()) ==
        "400 bad_body");
  CHECK(t.problem("POST", "/v1/query/b", next) == "400 bad_body");
  t.ok("DELETE", "/v1/indexes/b/n");
  t.declare("b/n", R"({"fields":["n"]})");
  CHECK(t.problem("POST", "/v1/query/b/n", next) == "410 cursor_too_old");
}

TEST_CASE("a tenant's cursor continues only that tenant's query", "[query]") {
  Nodes t;
  t.ok("PUT", "/v1/buckets/b", R"({"placement":"/"})");
  t.declare("b/n", R"({"fields":["n"],"delimiter":"/"})");
  for (const char* const key : {"a/1", "a/2", "b/1", "plain"})
    t.ok("PUT", std::string("/v1/kv/b/") + key, R"({"n":1})");
  CHECK(t.keys("b/n", R"({"prefix":"a/","limit":1})") == Keys{"a/1", "a/2"});
  const json cursor = t.ok("POST", "/v1/query/b/n", R"({"prefix":"a/","limit":1})").at("cursor");
  for (const json& query : {json{{"prefix", "b/"}, {"cursor", cursor}}, json{{"prefix", "a/1"}},
                            json{{"prefix", "a"}}, json::object()})
    CHECK(t.problem("POST", "/v1/query/b/n", query.dump()) == "400 bad_body");
}

TEST_CASE("truncating keeps an index, and dropping removes its rows", "[query]") {
  Nodes t(1);
  t.fill(20);
  t.declare("b/n", R"({"fields":["n"]})");
  t.declare("b/other", R"({"fields":["-n"]})");
  const json cursor = t.ok("POST", "/v1/query/b/n", R"({"limit":1})").at("cursor");
  t.ok("DELETE", "/v1/buckets/b?keep=properties");
  t.fill(2);
  CHECK(t.keys("b/n", "{}") == Keys{"k0", "k1"});
  CHECK(t.problem("POST", "/v1/query/b/n", json{{"cursor", cursor}}.dump()) ==
        "410 cursor_too_old");
  t.ok("DELETE", "/v1/indexes/b/other");
  t.cluster.scheduler().run_for(2s);
  CHECK(t.audit(n1).rows == 2);
}

TEST_CASE("oversized records are rejected from clients, and found if they exist", "[query]") {
  Nodes t;
  json large{{"tags", json::array()}};
  for (int i = 0; i <= 1000; ++i) large["tags"].push_back(i);
  t.ok("PUT", "/v1/kv/b/large", large.dump());
  t.ok("PUT", "/v1/kv/b/small", R"({"tags":[7,2000]})");
  t.declare("b/tags", R"({"fields":["tags"]})");
  CHECK(t.problem("PUT", "/v1/kv/b/new", large.dump()) == "413 value_too_large");
  CHECK(t.keys("b/tags", R"({"where":{"tags":{"gte":7}},"limit":1})") == Keys{"large", "small"});
  CHECK(t.keys("b/tags", R"({"reverse":true,"limit":1})") == Keys{"small", "large"});
  CHECK(t.keys("b/tags", R"({"where":{"tags":2000}})") == Keys{"small"});

  for (int i = 0; i < 17; ++i) t.ok("PUT", "/v1/kv/c/k" + std::to_string(i), large.dump());
  t.declare("c/tags", R"({"fields":["tags"]})");
  CHECK(t.keys("c/tags", R"({"limit":5})").size() == 17);
  CHECK(t.ok("GET", "/v1/indexes/b/tags").at("oversized") == json::array({"large"}));
  t.declare("c/tenants", R"({"fields":["tags"],"delimiter":"6"})");
  CHECK(t.ok("GET", "/v1/indexes").at("indexes").back().at("oversized") ==
        json::array({"k16", "k6"}));
}

TEST_CASE("an order with many lines is found by one element or by several", "[query][elements]") {
  Nodes t;
  t.declare("b/lines", R"({"fields":["i.s","i.p"]})");
  json order;
  for (int i = 0; i < 40; ++i) order["i"].push_back(json{{"s", i}, {"p", i}});
  t.ok("PUT", "/v1/kv/b/long", order.dump());
  t.ok("PUT", "/v1/kv/b/short", R"({"i":[{"s":7,"p":9}]})");
  CHECK(t.keys("b/lines", R"({"where":{"i.s":7,"i.p":9},"limit":1})") == Keys{"long", "short"});
  CHECK(t.keys("b/lines", R"({"where":{"i":{"element":{"s":7,"p":9}}}})") == Keys{"short"});
}

TEST_CASE("an aggregation over several rounds examines each key once", "[query][rounds]") {
  Nodes t(4);
  t.declare("b/n", R"({"fields":["n"]})");
  for (int i = 0; i < 300; ++i)
    t.ok("PUT", "/v1/kv/b/k" + std::to_string(i), json{{"n", {i, 1000 + i, 2000 + i}}}.dump());
  for (const char* const target : {"/v1/query/b/n", "/v1/query/b"})
    for (const bool reverse : {false, true})
      CHECK(t.ok("POST", target, json{{"sum", "n.0"}, {"reverse", reverse}}.dump()) ==
            json{{"count", 300}, {"sum", 299 * 150}, {"more", false}, {"examined", 300}});
  CHECK(t.ok("POST", "/v1/query/b/n", R"({"where":{"n":{"in":[1,2298,1e999]}}})").at("examined") ==
        2);
  t.ok("PUT", "/v1/kv/b/huge", R"({"n":[1,1e9999]})");
  CHECK(t.problem("POST", "/v1/query/b/n", R"({"sum":"n"})") == "409 too_many");
}

TEST_CASE("oversized records that have expired are neither listed nor reported", "[query]") {
  Nodes t;
  t.ok("PUT", "/v1/buckets/b", R"({"ttl":20})");
  json many{{"n", json::array()}};
  for (int i = 0; i <= 1000; ++i) many["n"].push_back(i);
  for (int i = 0; i < 17; ++i) t.ok("PUT", "/v1/kv/b/large" + std::to_string(i), many.dump());
  t.ok("PUT", "/v1/buckets/b", R"({"ttl":0})");
  t.fill(1);
  t.declare("b/n", R"({"fields":["n"]})");
  CHECK(t.ok("GET", "/v1/indexes/b/n").contains("oversized"));
  t.cluster.scheduler().run_for(21s);
  CHECK_FALSE(t.ok("GET", "/v1/indexes/b/n").contains("oversized"));
  CHECK(t.keys("b/n", "{}") == Keys{"k0"});
}

// A stream can leave the markers of records that it has replaced with small ones.
TEST_CASE("markers of records that have shrunk do not fail a query", "[query]") {
  Nodes t(1);
  t.fill(20);
  t.declare("b/n", R"({"fields":["n"]})");
  t.cluster.kill(n1);
  t.cluster.offline_data(n1, [](engine::Db& data, const std::string&) {
    const kv::LocalIndex index = must(kv::read_local_indexes(data)).at(0);
    const std::string marker =
        kv::index_prefix(index.definition.id, index.generation) + kv::oversized_marker;
    engine::Batch batch;
    const auto row = data.scan(kv::data_table, {});
    for (row->seek_to_first(); row->valid(); row->next()) {
      const kv::DataKey key = must(kv::parse_data_key(row->key()));
      if (key.bucket == "b")
        batch.put(kv::names_table, marker + std::string(key.key), kv::encode_name({key.token, 0}));
    }
    REQUIRE(batch.count() == 20);
    must(data.commit_sync(std::move(batch), engine::Durability::disk));
  });
  t.cluster.start(n1);
  REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(n1); }));
  CHECK(t.keys("b/n", R"({"where":{"n":{"lt":2}}})") == Keys{"k0", "k1"});
  CHECK_FALSE(t.ok("GET", "/v1/indexes/b/n").contains("oversized"));
}

// The builder could write the name of a key after the sweep has removed it.
TEST_CASE("a dropped bucket is swept only after the key index is rebuilt", "[query]") {
  Nodes t(1);
  constexpr std::size_t keys = 600;
  t.fill(keys);
  t.ok("DELETE", "/v1/buckets/b");
  t.cluster.kill(n1);
  t.cluster.offline_data(n1, [](engine::Db& data, const std::string&) {
    engine::Batch batch;
    kv::forget_index(batch);
    must(data.commit_sync(std::move(batch), engine::Durability::disk));
  });
  const auto stored_after = [&t](Duration time) {
    t.cluster.start(n1);
    REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(n1); }));
    t.cluster.machine(n1).lane_timing().most = 200ms;
    t.cluster.scheduler().run_for(time);
    t.cluster.kill(n1);
    t.cluster.machine(n1).lane_timing() = {};
    std::pair<bool, std::size_t> indexed_and_keys;
    t.cluster.offline_data(n1, [&](engine::Db& data, const std::string&) {
      indexed_and_keys.first = must(kv::is_indexed(data));
      const auto row = data.scan(kv::data_table, {});
      for (row->seek_to_first(); row->valid(); row->next())
        if (must(kv::parse_data_key(row->key())).bucket == "b") ++indexed_and_keys.second;
    });
    return indexed_and_keys;
  };
  CHECK(stored_after(15s) == std::pair(false, keys));
  CHECK(stored_after(200s) == std::pair(true, std::size_t{0}));
}

TEST_CASE("an arc whose small values have very many rows can move", "[query]") {
  Nodes t(1);
  t.ok("PUT", "/v1/buckets/b", R"({"placement":"/"})");
  t.declare("b/pairs", R"({"fields":["x","y"]})");
  json values = json::array();
  for (int i = 0; i < 31; ++i) values.push_back(i);
  constexpr std::size_t keys = 45;  // with more rows than one part of a stream may have
  for (std::size_t i = 0; i < keys; ++i) {
    t.ok("PUT", "/v1/kv/b/p/" + std::string(220, 'k') + std::to_string(i),
         json{{"x", values}, {"y", values}}.dump());
    t.cluster.scheduler().run_for(1s);  // each write fills a memtable of the simulator
  }
  const NodeId joiner = t.cluster.add();
  REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(joiner); }));
  REQUIRE(t.cluster.commit(n1, must(t.cluster.plan(n1, 10s)).hash, 10s));
  REQUIRE(t.cluster.wait(200s, [&] { return !t.cluster.state(n1)->change; }));
  CHECK(t.audit(joiner).rows == keys * 31 * 31);
}

TEST_CASE("a strong bucket is queried without an index", "[query]") {
  Nodes t;
  t.ok("PUT", "/v1/buckets/b", R"({"conflict":"strong","shards":2})");
  t.fill(6);
  CHECK(t.keys("b", R"({"where":{"n":{"gt":1,"lt":5}},"limit":2})") == Keys{"k2", "k3", "k4"});
  CHECK(t.keys("b", R"({"where":{"n":{"gt":1,"lt":5}},"limit":2,"reverse":true})") ==
        Keys{"k4", "k3", "k2"});
  CHECK(t.ok("POST", "/v1/query/b", R"({"count":true})").at("count") == 6);
}

TEST_CASE("a build waits for no dead node, which builds when it returns", "[query][unbuilt]") {
  Nodes t;
  t.fill(200);
  t.cluster.kill(n3);
  t.cluster.scheduler().run_for(10s);
  t.declare("b/n", R"({"fields":["n"]})");
  CHECK(t.keys("b/n", "{}").size() == 200);

  // Its replicas must not count before they are built.
  t.cluster.start(n3);
  std::size_t complete = 0;
  for (int look = 0; look < 1000 && complete < 3; ++look) {
    t.cluster.scheduler().run_for(2ms);
    if (!t.cluster.ready(n3)) continue;
    const auto response = t.send({"POST", "/v1/query/b/n?r=1", R"({"count":true})"}, n3);
    if (response.status != 200) continue;
    CHECK(json::parse(response.body).at("count") == 200);
    ++complete;
  }
  CHECK(complete == 3);
  t.await_ready("b/n");
  CHECK(t.audit(n3).rows == 200);
}

TEST_CASE("a built index stays ready while its bucket lacks a read quorum", "[query]") {
  Nodes t;
  t.ok("PUT", "/v1/buckets/b", R"({"r":3})");
  t.fill(3);
  t.declare("b/n", R"({"fields":["n"]})");
  t.cluster.kill(n3);
  t.cluster.scheduler().run_for(10s);
  CHECK(t.ok("PUT", "/v1/indexes/b/n", R"({"fields":["n"]})").at("state") == "ready");
  CHECK(t.problem("POST", "/v1/query/b/n", "{}") == "503 quorum_not_met");
}

TEST_CASE("a stale replica nominates keys, but does not decide", "[query][stale]") {
  SimClusterOptions options = Nodes::shape(3);
  options.hints.bytes = 0;
  Nodes t(options, 1);
  t.declare("b/n", R"({"fields":["n"]})");
  for (const std::string key : {"changed", "deleted", "moved"})
    t.ok("PUT", "/v1/kv/b/" + key + "?w=3", R"({"n":1,"open":true})");
  t.cluster.scheduler().run_for(3s);
  t.cluster.network().isolate(n3);
  t.ok("PUT", "/v1/kv/b/changed", R"({"n":1,"open":false})");
  t.ok("DELETE", "/v1/kv/b/deleted");
  t.ok("PUT", "/v1/kv/b/moved", R"({"n":2,"open":true})");
  t.cluster.kill(n3);
  t.cluster.network().heal();
  t.cluster.start(n3);
  REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(n3); }));
  const char* const count = R"({"where":{"n":1,"open":true},"count":true})";
  CHECK(t.ok("POST", "/v1/query/b/n?r=3", count, n3).at("count") == 0);
  CHECK(t.keys("b/n?r=3", R"({"where":{"n":1,"open":true}})", n3).empty());
}

TEST_CASE("a build resumes after a loss of power", "[query]") {
  Nodes t(1);
  t.fill(200);
  t.cluster.machine(n1).lane_timing().most = 20ms;
  REQUIRE(t.ok("PUT", "/v1/indexes/b/n", R"({"fields":["n"]})").at("state") == "building");
  unsigned percent = 0;
  while (percent < 40) percent = t.ok("GET", "/v1/indexes/b/n").at("percent");
  REQUIRE(percent < 100);
  t.cluster.power_loss(n1, {});
  t.cluster.offline_data(n1, [](engine::Db& data, const std::string&) {
    const IndexAudit audit = audit_indexes(data, 0);
    CHECK(audit.unbuilt.size() == 1);
    CHECK(audit.missing.size() < 150);
  });
  t.cluster.start(n1);
  REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(n1); }));
  t.await_ready("b/n");
  CHECK(t.audit(n1).rows == 200);
}

Task<void> rewrite_keys(Nodes& t, int first, const bool& stop, int& running) {
  int round = 0;
  while (!stop) {
    const kv::KeyName name{"b", "k" + std::to_string((first + ++round) % 12)};
    const std::string value = json{{"n", round}, {"constant", 1}}.dump();
    co_await t.cluster.put(n1, name, value, std::nullopt, 5s);
  }
  --running;
}

TEST_CASE("a build does not overwrite the rows of newer writes", "[query][build-race]") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    Nodes t(1, seed);
    t.fill(12);
    t.cluster.machine(n1).lane_timing().most = 5ms;
    bool stop = false;
    int running = 4;
    for (int i = 0; i < 4; ++i)
      sim::spawn(t.cluster.scheduler(), sim::outside, rewrite_keys(t, 3 * i, stop, running));
    t.declare("b/n", R"({"fields":["n"]})");
    t.declare("b/constant", R"({"fields":["constant"]})");
    stop = true;
    REQUIRE(t.cluster.wait(30s, [&] { return running == 0; }));
    CHECK(t.audit(n1).rows == 24);
  }
}

Task<void> patch_field(Nodes& t, NodeId at, std::string key, std::string patch, int& acknowledged) {
  kv::Put put{{"d", std::move(key)}, SharedBytes(std::move(patch)), "application/json", {}, {}, {}};
  put.update = kv::Update::patch;
  const auto written = co_await t.cluster.put(at, std::move(put), 2s);
  if (written && *written && (*written)->primaries >= 2) ++acknowledged;
}

// n1 and n2 patch different fields, which n3 acknowledges first. Without I4 only n3 has both.
// Within one region, both patches would have the same coordinator.
TEST_CASE("a document that matches only after a merge is found", "[query][merged]") {
  const std::string key = "k";
  Nodes t(in_regions("eu:1,us:1,ap:1"), 1);
  t.ok("PUT", "/v1/buckets/d",
       R"({"type":"document","regions":"eu:1,us:1,ap:1","scope":"global"})");
  t.declare("d/ab", R"({"fields":["a","b"]})");
  t.ok("PUT", "/v1/kv/d/" + key + "?w=3", R"({"a":0,"b":0})");
  t.cluster.network().set_round_trip(n1, n2, 600ms);  // a cut would be relayed through n3
  int acknowledged = 0;
  for (const auto& [at, patch] : {std::pair(n1, R"({"a":1})"), std::pair(n2, R"({"b":1})")})
    sim::spawn(t.cluster.scheduler(), sim::outside, patch_field(t, at, key, patch, acknowledged));
  REQUIRE(t.cluster.wait(2s, [&] { return acknowledged == 2; }));

  // Any majority must have the row, so two of the three replicas do.
  for (const NodeId machine : {n1, n2, n3}) t.cluster.kill(machine);
  int merged = 0;
  for (const NodeId machine : {n1, n2, n3})
    t.cluster.offline_data(machine, [&merged](engine::Db& data, const std::string&) {
      const auto row = data.scan(kv::data_table, {});
      for (row->seek_to_first(); row->valid(); row->next()) {
        const kv::Object object = must(kv::decode_record(SharedBytes(nullptr, row->value())));
        if (must(kv::parse_data_key(row->key())).bucket == "d" &&
            kv::document_text(object.live, 0) == R"({"a":1,"b":1})")
          ++merged;
      }
    });
  CHECK(merged >= 2);
  for (const NodeId machine : {n1, n2}) t.cluster.start(machine);
  REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.serving().size() == 2; }));
  t.cluster.network().heal();
  t.cluster.scheduler().run_for(10s);
  CHECK(t.keys("d/ab", R"({"where":{"a":1,"b":1}})") == Keys{key});
}

}  // namespace
}  // namespace ouro::node::query_test
