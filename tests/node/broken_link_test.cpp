// Whole nodes with broken links between them, and nodes that are cut off.
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::node::broken_link_test {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using nlohmann::json;

constexpr NodeId n1{1}, n2{2}, n3{3};
/// A silent link is given up after 2 s. The rest is for the route and for elections.
constexpr Duration rerouting_time = 6s;

struct Linked {
  explicit Linked(unsigned nodes = 3, std::uint64_t seed = 1)
      : cluster(seed, {.nodes = nodes, .n = std::min(nodes, 3U), .loops = 2}) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == nodes; }));
    pass(3s);
  }

  void pass(Duration time) { cluster.scheduler().run_for(time); }

  HttpResponse ask(NodeId at, HttpMethod method, const std::string& target, std::string body = {}) {
    sim::SimWorld& world = cluster.machine(at).world();
    HttpRequest request;
    request.head.method = method;
    request.head.target = target;
    request.body = SharedBytes(std::move(body));
    request.received = world.loop(1).clock().now();
    auto response =
        sim::run(cluster.scheduler(), world.life(), cluster.node(at).http(1).answer(request), 60s);
    REQUIRE(response.has_value());
    return std::move(response).value_or(HttpResponse());
  }
  HttpResponse get(NodeId at, const std::string& target) {
    return ask(at, HttpMethod::get, target);
  }
  /// Requires success, and returns the body if it is JSON.
  json must(NodeId at, HttpMethod method, const std::string& target, const json& body = {}) {
    const HttpResponse response = ask(at, method, target, body.is_null() ? "" : body.dump());
    CAPTURE(to_integer(at), target, response.body.view());
    REQUIRE(response.status / 100 == 2);
    return json::parse(response.body.view(), nullptr, false);
  }
  json overview(NodeId at) { return must(at, HttpMethod::get, "/v1/overview"); }

  void create_buckets() {
    must(n1, HttpMethod::put, "/v1/buckets/strong", {{"conflict", "strong"}, {"shards", 4}});
    must(n1, HttpMethod::put, "/v1/buckets/single", {{"n", 1}, {"watch", true}, {"sloppy", false}});
    pass(10s);
  }

  /// One request of every kind. Each needs the node at the other end of a broken link.
  void use_everything(NodeId at) {
    const std::string name = "from" + std::to_string(to_integer(at));
    const json before = must(at, HttpMethod::get, "/v1/watch/single?feed=longpoll&timeout=500");
    json adds = json::array();
    for (int i = 0; i < 24; ++i) {
      const std::string key = name + "-" + std::to_string(i);
      must(at, HttpMethod::put, "/v1/kv/single/" + key, "value");
      must(at, HttpMethod::put, "/v1/kv/plain/" + key + "?w=3&pw=3", "value");
      must(at, HttpMethod::get, "/v1/kv/plain/" + key + "?r=3&pr=3");
      adds.push_back({{"op", "add"}, {"key", key}, {"by", 1}});
    }
    CHECK(must(at, HttpMethod::get, "/v1/kv/single?prefix=" + name)["items"].size() == 24);
    pass(2s);
    const std::string since = before["cursor"];
    const json after = must(at, HttpMethod::get, "/v1/watch/single?feed=longpoll&since=" + since);
    CHECK(after["events"].size() >= 24);

    must(at, HttpMethod::post, "/v1/txn/strong", {{"then", adds}});
    const json lease = must(at, HttpMethod::post, "/v1/leases/strong", {{"ttl", 60}})["lease"];
    must(at, HttpMethod::post, "/v1/locks/strong/" + name, {{"lease", lease}});
    must(at, HttpMethod::del, "/v1/leases/strong/" + lease.get<std::string>());
    must(at, HttpMethod::put, "/v1/buckets/" + name, {{"conflict", "lww"}});
  }

  SimCluster cluster;
};

TEST_CASE("every kind of request succeeds on every node while one link is broken", "[links]") {
  for (std::uint32_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Linked linked(3, seed);
    linked.create_buckets();
    const NodeId from{1 + seed % 3};
    const NodeId to{1 + (seed + 1) % 3};
    linked.cluster.network().cut(from, to);
    if (seed > 3) linked.cluster.network().cut(to, from);
    linked.pass(rerouting_time);
    for (const NodeId at : {n1, n2, n3}) linked.use_everything(at);
  }
}

TEST_CASE("requests succeed around a broken link between distant nodes", "[links]") {
  Linked linked;
  linked.create_buckets();
  linked.cluster.network().set_quality({.least = 150ms, .most = 152ms});
  linked.pass(10s);
  linked.cluster.network().partition({n1}, {n3});
  linked.pass(10s);
  for (const NodeId at : {n1, n2, n3}) linked.use_everything(at);
  CHECK(linked.overview(n2)["broken_links"].size() == 1);
}

TEST_CASE("a node that reaches only one of six others serves, and stays alive for all", "[links]") {
  Linked linked(7);
  linked.create_buckets();
  for (const NodeId other : linked.cluster.nodes())
    if (other != n1 && other != n2) linked.cluster.network().partition({n1}, {other});
  linked.pass(rerouting_time);
  linked.use_everything(n1);
  linked.pass(10s);
  const auto suspects_n1 = [&linked] {
    const auto liveness = linked.cluster.node(n3).administration().liveness();
    return liveness->find(n1)->state != cluster::swim::State::alive;
  };
  CHECK_FALSE(linked.cluster.wait(30s, suspects_n1));
  CHECK(linked.get(n1, "/readyz?quorum").status == 200);
}

TEST_CASE("a node that restarts without a link to the metadata leader coordinates writes",
          "[links]") {
  Linked linked;
  const NodeId leader = linked.cluster.group(n1).leader;
  const NodeId follower = leader == n1 ? n2 : n1;
  linked.cluster.network().partition({leader}, {follower});
  linked.cluster.kill(follower);
  linked.pass(10s);
  linked.cluster.start(follower);
  REQUIRE(linked.cluster.wait(15s, [&] { return linked.cluster.ready(follower); }));
  linked.pass(rerouting_time);
  linked.must(follower, HttpMethod::put, "/v1/kv/plain/key?w=3&pw=3", "value");
  linked.must(follower, HttpMethod::put, "/v1/buckets/new", {{"conflict", "lww"}});
  CHECK(linked.cluster.group(follower).leader == leader);
}

TEST_CASE("the overview of every node names a broken link once, until it heals", "[links]") {
  Linked linked;
  linked.cluster.network().partition({n1}, {n3});
  linked.pass(8s);
  for (const NodeId at : {n1, n2, n3}) {
    const json overview = linked.overview(at);
    CAPTURE(overview.dump());
    CHECK(overview["broken_links"] == json::parse(R"([{"nodes":["n1","n3"],"via":"n2"}])"));
    CHECK(overview["health"]["status"] == "degraded");
    REQUIRE(overview["advice"].size() == 1);
    CHECK(overview["advice"][0]["code"] == "link_broken");
  }
  CHECK(linked.get(n1, "/metrics").body.view().contains("\nouro_peers_relayed 1\n"));
  linked.cluster.network().heal();
  linked.pass(5s);
  CHECK(linked.overview(n2)["broken_links"].empty());
}

TEST_CASE("a node that goes down and returns is not reported as a broken link", "[links]") {
  Linked linked;
  const auto watch_for_alarms = [&linked] {
    for (int i = 0; i < 20; ++i) {
      CHECK(linked.overview(n1)["broken_links"].empty());
      linked.pass(500ms);
    }
  };
  linked.cluster.power_loss(n3, {});
  watch_for_alarms();
  linked.cluster.start(n3);
  watch_for_alarms();
}

TEST_CASE("the quorum probe fails only on a node that is cut off", "[links]") {
  Linked linked;
  linked.cluster.network().isolate(n1);
  linked.pass(3s);
  const HttpResponse probe = linked.get(n1, "/readyz?quorum");
  CHECK(probe.status == 503);
  CHECK(json::parse(probe.body.view())["reasons"][0] ==
        "the node reaches only 1 of the 3 members that hold data");
  CHECK(linked.get(n1, "/readyz?quorum&verbose").body.view().contains("[-]quorum"));
  CHECK(linked.get(n1, "/readyz").status == 200);
  CHECK(linked.get(n2, "/readyz?quorum").status == 200);
  linked.cluster.network().heal();
  linked.pass(3s);
  CHECK(linked.get(n1, "/readyz?quorum").status == 200);
}

TEST_CASE("a node that is cut off rejects reads and scans without waiting for a connection",
          "[links]") {
  Linked linked(GENERATE(3U, 5U));
  linked.must(n1, HttpMethod::put, "/v1/buckets/strict", {{"sloppy", false}});
  linked.pass(3s);
  linked.cluster.network().isolate(n1);
  linked.pass(rerouting_time);
  const Clock& clock = linked.cluster.machine(n1).world().loop(1).clock();
  // Several attempts to connect begin and fail meanwhile.
  for (int i = 0; i < 40; ++i) {
    const std::string key = "/" + std::to_string(i);
    for (const std::string& target : {"strict" + key, "plain" + key, "strict"s, "plain"s,
                                      "strict?order=token"s, "plain?order=token"s}) {
      const Instant began = clock.now();
      CAPTURE(target);
      CHECK(linked.get(n1, "/v1/kv/" + target).status == 503);
      // A scan asks one more replica after the first has failed.
      CHECK(clock.now() - began < (target.ends_with(key) ? 150ms : 250ms));
    }
    linked.pass(170ms);
  }
  linked.cluster.network().heal();
  linked.pass(rerouting_time);
  CHECK(linked.get(n1, "/v1/kv/strict/0?r=3").status == 404);
}

TEST_CASE("a node that can connect to nobody leaves writes to other coordinators", "[links]") {
  Linked linked;
  for (const NodeId other : {n2, n3}) linked.cluster.network().filter(n1, other, 1h);
  linked.pass(rerouting_time);
  for (int key = 0; key < 20; ++key)
    for (const char* const query : {"", "?consistency=strict"})
      linked.must(n2, HttpMethod::put, "/v1/kv/plain/" + std::to_string(key) + query, "value");
}

TEST_CASE("a node that accepts no connections says so, and leaves service once it is behind",
          "[links]") {
  Linked linked;
  for (const NodeId other : {n2, n3}) linked.cluster.network().filter(other, n1, 1h);
  linked.pass(16s);
  const auto names_fault = [&](NodeId at) {
    return linked.overview(at)["advice"].dump().contains("peer_port_blocked");
  };
  CHECK(names_fault(n1));
  CHECK(linked.get(n1, "/readyz").status == 200);
  linked.must(n2, HttpMethod::put, "/v1/buckets/other", {{"conflict", "lww"}});
  linked.pass(5s);
  CHECK(linked.get(n1, "/readyz").status == 503);
  linked.cluster.network().heal();
  linked.pass(5s);
  CHECK(linked.get(n1, "/readyz?quorum").status == 200);
  linked.cluster.network().isolate(n3);
  linked.pass(20s);
  for (const NodeId node : {n1, n2, n3}) CHECK_FALSE(names_fault(node));
}

TEST_CASE("the quorum probe passes with half of the members, and ignores staged ones", "[links]") {
  Linked linked(2);
  const NodeId staged = linked.cluster.add();
  REQUIRE(linked.cluster.wait(30s, [&] { return linked.cluster.ready(staged); }));
  linked.cluster.network().isolate(n1);
  linked.pass(5s);
  CHECK(linked.get(n1, "/readyz?quorum").status == 200);
}

TEST_CASE("a failure closes the connection on a cut-off node, not on a ready one", "[links]") {
  Linked linked;
  linked.cluster.network().isolate(n1);
  linked.pass(3s);
  const HttpResponse read = linked.get(n1, "/v1/kv/plain/key");
  CHECK(read.status == 503);
  CHECK(read.close);
  CHECK(linked.ask(n1, HttpMethod::put, "/v1/buckets/new", R"({"conflict":"lww"})").close);
  CHECK_FALSE(linked.get(n1, "/v1/kv/plain/key?r=1").close);
  const HttpResponse elsewhere = linked.get(n2, "/v1/kv/plain/key?r=3&pr=3");
  CHECK(elsewhere.status == 503);
  CHECK_FALSE(elsewhere.close);
}

}  // namespace
}  // namespace ouro::node::broken_link_test
