// What any node says of all, over HTTP, in a simulated cluster of three.
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::node::observe_test {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr NodeId n1{1}, n2{2}, n3{3};

struct Seen {
  SimCluster cluster{1, {.nodes = 3, .n = 3, .loops = 2, .arcs = 16}};

  HttpResponse ask(NodeId at, std::string_view target, std::size_t loop = 1,
                   std::string_view last_event = {}) {
    sim::SimWorld& world = cluster.machine(at).world();
    HttpRequest request;
    request.head.method = HttpMethod::get;
    request.head.target = target;
    if (!last_event.empty()) request.head.fields.emplace_back("Last-Event-ID", last_event);
    request.received = world.loop(loop).clock().now();
    auto answer = cluster.node(at).http(loop).answer(request);
    auto response = sim::run(cluster.scheduler(), world.life(), std::move(answer), 10s);
    REQUIRE(response.has_value());
    return *std::move(response);
  }
  json ask_json(NodeId at, std::string_view target) {
    return json::parse(ask(at, target).body.view());
  }
  /// What a stream says until `word` is in it, or until `time` has passed.
  std::string hear(HttpBodySource& stream, std::string_view word, Duration time) {
    std::string heard;
    const Instant end = cluster.clock().now() + time;
    while (heard.find(word) == heard.npos && cluster.clock().now() < end) {
      const auto piece =
          sim::run(cluster.scheduler(), cluster.machine(n1).world().life(), stream.next(), 20s);
      REQUIRE(piece.has_value());
      heard += (*piece)->view();
    }
    return heard;
  }
  void put(int count) {
    for (int i = 0; i < count; ++i) {
      sim::SimWorld& world = cluster.machine(n1).world();
      const std::size_t loop = i % 2 == 0 ? 0 : 1;
      const std::string target = "/v1/kv/b/k" + std::to_string(i);
      HttpRequest request;
      request.head.method = HttpMethod::put;
      request.head.target = target;
      request.body = SharedBytes("v");
      request.received = world.loop(loop).clock().now();
      auto answer = cluster.node(n1).http(loop).answer(request);
      const auto response = sim::run(cluster.scheduler(), world.life(), std::move(answer), 10s);
      REQUIRE(response.has_value());
    }
  }
  void settle(Duration time = 3s) { cluster.scheduler().run_for(time); }
};

TEST_CASE("any node tells how all nodes are") {
  Seen seen;
  seen.settle();
  seen.put(20);
  seen.settle(2s);
  for (const NodeId node : {n1, n3}) {
    const json overview = seen.ask_json(node, "/v1/overview");
    CAPTURE(overview.dump());
    CHECK(overview["health"]["status"] == "healthy");
    CHECK(overview["arcs"]["full"] == 16);
    CHECK(overview["nodes"].size() == 3);
    CHECK(overview["nodes"][0]["ops"]["put"] > 0);
    CHECK(overview["nodes"][2]["ops"]["put"] == 0);
    CHECK(overview["nodes"][2]["disk"]["free"].is_number());
  }
}

TEST_CASE("a killed node shows within three seconds, and when it is back") {
  Seen seen;
  seen.settle();
  seen.cluster.kill(n2);
  seen.settle(2s);
  const json without = seen.ask_json(n1, "/v1/overview");
  CHECK(without["health"]["status"] == "degraded");
  CHECK(without["arcs"]["quorum"] == 16);
  CHECK(without["nodes"][1]["reachable"] == false);
  CHECK(without["nodes"][1]["stale"] == true);
  seen.cluster.start(n2);
  seen.settle(10s);
  CHECK(seen.ask_json(n1, "/v1/overview")["health"]["status"] == "healthy");
}

TEST_CASE("a node whose disk takes nothing any more tells the others, who ask it last") {
  Seen seen;
  seen.settle();
  CHECK(seen.ask_json(n1, "/v1/overview")["nodes"][1]["degraded"] == false);
  const auto breaks = [](sim::Operation operation, const std::string& path) {
    const bool hit = operation == sim::Operation::sync && path.find("/data/") != path.npos;
    return hit ? std::optional(ErrorCode::io) : std::nullopt;
  };
  seen.cluster.machine(n2).disk().fail_when(breaks);
  seen.put(5);
  seen.settle(15s);
  const json overview = seen.ask_json(n1, "/v1/overview");
  CAPTURE(overview.dump());
  CHECK(overview["nodes"][1]["state"] == "alive");
  CHECK(overview["nodes"][1]["degraded"] == true);
  CHECK(overview["nodes"][2]["degraded"] == false);
}

TEST_CASE("who follows a node's events hears of a killed node within three seconds") {
  Seen seen;
  seen.settle();
  const std::shared_ptr<HttpBodySource> stream = seen.ask(n1, "/v1/events").stream;
  REQUIRE(stream != nullptr);
  CHECK(seen.hear(*stream, "event: snapshot", 1s).find(R"("status":"healthy")") !=
        std::string::npos);
  seen.cluster.kill(n2);
  const std::string heard = seen.hear(*stream, R"("status":"degraded")", 3s);
  CHECK(heard.find(R"("status":"degraded")") != std::string::npos);
  const std::string later = seen.hear(*stream, R"("kind":"dead","node":"n2")", 10s);
  CHECK(later.find(R"("kind":"dead","node":"n2")") != std::string::npos);
}

/// Of the last event in a text.
std::string last_id(const std::string& heard) {
  const std::size_t at = heard.rfind("id: ") + 4;
  return heard.substr(at, heard.find('\n', at) - at);
}

TEST_CASE("a client that comes back goes on where it was, or begins anew") {
  Seen seen;
  seen.settle();
  const auto first = seen.ask(n1, "/v1/events").stream;
  const std::string last = last_id(seen.hear(*first, "event: sample", 5s));
  const auto again = seen.ask(n1, "/v1/events", 0, last).stream;
  CHECK(seen.hear(*again, "event: sample", 5s).find("event: snapshot") == std::string::npos);
  const auto stranger = seen.ask(n1, "/v1/events", 0, "of-another-node:17").stream;
  const std::string heard = seen.hear(*stranger, "event: snapshot", 5s);
  CHECK(heard.find("event: resync") < heard.find("event: snapshot"));
}

TEST_CASE("as many may follow a node as it can serve, and the next is told to ask another") {
  Seen seen;
  seen.settle();
  std::vector<std::shared_ptr<HttpBodySource>> streams;
  for (std::size_t i = 0; i < 64; ++i) {
    streams.push_back(seen.ask(n1, "/v1/events", i % 2).stream);
    REQUIRE(streams.back() != nullptr);
  }
  CHECK(seen.ask(n1, "/v1/events").status == 503);
  streams.pop_back();
  seen.settle(1s);  // what was on its way to it is thrown away
  CHECK(seen.ask(n1, "/v1/events").status == 200);
}

TEST_CASE("a stream says goodbye when its server ends") {
  Seen seen;
  seen.settle();
  const auto stream = seen.ask(n1, "/v1/events").stream;
  seen.hear(*stream, "event: snapshot", 1s);
  stream->stop(HttpStop::shutdown);
  CHECK(seen.hear(*stream, "event: bye", 1s).find("event: bye") != std::string::npos);
}

TEST_CASE(
    "a node cut off from the others stays ready: a partition must not take all out of service") {
  Seen seen;
  seen.settle();
  seen.cluster.network().isolate(n1);
  seen.settle(60s);
  CHECK(seen.ask(n1, "/livez").status == 200);
  CHECK(seen.ask(n1, "/readyz").status == 200);
}

// As after an outage, when much is to be settled. Who restarts it then begins all over again.
TEST_CASE("a node that waits for its disk for a minute is alive") {
  Seen seen;
  seen.settle();
  seen.put(40);
  seen.cluster.kill(n1);
  seen.cluster.start(n1);
  REQUIRE(seen.cluster.wait(10s, [&] { return seen.cluster.ready(n1); }));
  seen.cluster.machine(n1).lane_timing() = {60s, 60s};
  seen.settle(50s);
  CHECK(seen.ask(n1, "/livez").status == 200);
}

TEST_CASE("the history of one node or of all can be had from any") {
  Seen seen;
  seen.settle(15s);
  const json all = seen.ask_json(n1, "/v1/history?series=get&step=1");
  CHECK(all["nodes"].size() == 3);
  CHECK(all["nodes"][1]["t"].size() >= 10);
  const json one = seen.ask_json(n1, "/v1/history?node=n2&step=10");
  REQUIRE(one["nodes"].size() == 1);
  CHECK(one["nodes"][0]["node"] == "n2");
  CHECK(seen.ask(n1, "/v1/history?node=n9").status == 404);
}

/// How `by` saw `of`, the oldest first.
std::vector<std::string> seen_as(const json& sightings, std::string_view by) {
  std::vector<std::string> states;
  for (const json& node : sightings["nodes"])
    if (node["node"] == by)
      for (const json& seen : node.at("members").at(0).at("seen"))
        if (!seen["degraded"]) states.push_back(seen["state"]);
  return states;
}

TEST_CASE("any node tells how each other one saw a node that was cut off and came back") {
  Seen seen;
  seen.settle();
  seen.cluster.network().isolate(n3);
  seen.settle(60s);
  seen.cluster.network().heal();
  seen.settle(20s);
  const json sightings = seen.ask_json(n2, "/v1/sightings?of=n3");
  const std::vector<std::string> all{"alive", "suspect", "dead", "alive"};
  CHECK(seen_as(sightings, "n1") == all);
  CHECK(seen_as(sightings, "n2") == all);
  // The one that was alone saw the same of the others.
  CHECK(seen_as(seen.ask_json(n2, "/v1/sightings?of=n1&node=n3"), "n3") == all);
}

double sum(const json& numbers) {
  double sum = 0;
  for (const json& number : numbers) sum += number.get<double>();
  return sum;
}

TEST_CASE("each replica tells what it has and does in each arc, and who lacks what") {
  Seen seen;
  seen.settle();
  seen.put(64);
  seen.ask(n1, "/v1/arcs");  // the first to ask has the bytes measured
  seen.settle(1s);
  const json arcs = seen.ask_json(n2, "/v1/arcs")["nodes"];
  for (const json& node : arcs) {
    CAPTURE(node.dump());
    CHECK(node["arcs"].size() > 8);
    CHECK(sum(node["writes"]) > 0);
    CHECK(node["hints"].empty());
  }
  CHECK(sum(arcs[0]["bytes"]) > 64);

  seen.cluster.kill(n3);
  seen.settle(5s);
  seen.put(64);
  const json without = seen.ask_json(n2, "/v1/arcs")["nodes"];
  double waiting = 0;
  for (const json& node : without)
    for (const json& kept : node.value("hints", json::array())) {
      CHECK(kept["node"] == "n3");
      waiting += sum(kept["hints"]);
    }
  CHECK(waiting == 64);
  seen.cluster.start(n3);
  seen.settle(20s);
  const json back = seen.ask_json(n2, "/v1/arcs")["nodes"];
  for (const json& node : back) CHECK(node["hints"].empty());
}

TEST_CASE("the metrics of a node sum up its loops") {
  Seen seen;
  seen.settle();
  seen.put(5);
  const std::string metrics(seen.ask(n1, "/metrics").body.view());
  CHECK(metrics.find("ouro_operations_total{op=\"put\",outcome=\"ok\"} 5\n") != metrics.npos);
  CHECK(metrics.find("ouro_node_info{node=\"n1\"") != metrics.npos);
  CHECK(metrics.find("ouro_storage_commits_total{db=\"data\"}") != metrics.npos);
}

}  // namespace
}  // namespace ouro::node::observe_test
