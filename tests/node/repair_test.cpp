// Nodes come to hold the same without any reader, and nothing deleted comes back, whatever was away
// for however long.
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <utility>

namespace ouro::node::repair_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};
constexpr int keys = 40;

/// Without hints: anti-entropy is alone.
SimClusterOptions no_hints() {
  SimClusterOptions options;
  options.hints.bytes = 0;
  return options;
}

struct Healing {
  SimCluster cluster{1, no_hints()};

  void put(NodeId at, int key, const std::string& value) {
    auto task = cluster.put(at, {"b", "k" + std::to_string(key)}, value, std::nullopt, 2s);
    REQUIRE((*sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s))->has_value());
  }
  void remove(NodeId at, int key) {
    auto task = cluster.remove(at, {"b", "k" + std::to_string(key)}, std::nullopt, 2s);
    REQUIRE((*sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s))->has_value());
  }
  /// What the node itself holds.
  std::string value(NodeId at, int key) {
    auto task = cluster.get(at, {"b", "k" + std::to_string(key)}, 1, 2s);
    const auto found = **sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    if (!found) return "failed: " + found.error().detail;
    if (found->values.empty()) return "none";
    return std::string(found->values[0].value.view());
  }
  kv::RepairStatus status(NodeId at) {
    auto task = cluster.node(at).repair().status(true);
    return *sim::run(cluster.scheduler(), cluster.machine(at).world().life(), std::move(task), 5s);
  }
  HttpResponse post(NodeId at, const std::string& target) {
    sim::SimWorld& world = cluster.machine(at).world();
    HttpRequest request;
    request.head.method = HttpMethod::post;
    request.head.target = target;
    request.received = world.loop(0).clock().now();
    auto answer = cluster.node(at).http(0).answer(request);
    auto response = sim::run(cluster.scheduler(), world.life(), std::move(answer), 10s);
    REQUIRE(response.has_value());
    return *std::move(response);
  }
  void pass(Duration time) { cluster.scheduler().run_for(time); }
};

// R14: restarts without end must not make clocks grow.
TEST_CASE("runs that ended take no room in clocks once all nodes agree on them") {
  Healing t;
  std::uint64_t early = 0;
  for (int run = 0; run < 12; ++run) {
    const NodeId node = run % 2 == 0 ? n1 : n2;
    for (int key = 0; key < keys; ++key) t.put(node, key, "run " + std::to_string(run));
    t.remove(node, run);
    t.cluster.kill(node);
    t.pass(2s);
    t.cluster.start(node);
    t.pass(90s);
    if (run == 3) early = t.status(n3).clock_bytes;
  }
  const auto closed = t.cluster.state(n3)->closing.closed;
  CHECK(closed.up_to.at(n1) == t.cluster.node(n1).identity().boot - 1);
  CHECK(t.status(n3).clock_bytes <= early + 32);
  for (const NodeId node : {n1, n2, n3}) {
    CHECK(t.status(node).differing_arcs == 0);
    CHECK(t.value(node, 11) == "none");
    CHECK(t.value(node, 20) == "run 11");
  }
}

// A bucket that is dropped and made anew never sees its past, and the past leaves the disk.
TEST_CASE("what a dropped bucket held is removed from every disk") {
  Healing t;
  for (int key = 0; key < keys; ++key) t.put(n1, key, "old");
  REQUIRE(t.cluster.carry_out(n1, cluster::SetBucket{"b", {}}, 5s));
  REQUIRE(t.cluster.carry_out(n1, cluster::DropBucket{"b"}, 5s));
  t.pass(1s);
  CHECK(t.value(n2, 1) == "none");
  t.put(n2, 1, "new");
  t.pass(30s);
  for (const NodeId node : {n1, n2, n3}) {
    CHECK(t.status(node).swept_keys == keys);
    CHECK(t.value(node, 1) == "new");
    CHECK(t.value(node, 2) == "none");
    CHECK(t.status(node).differing_arcs == 0);
  }
}

TEST_CASE("who waits until a node has everything hears what it lacks, though nobody kept hints") {
  Healing t;
  t.pass(3s);
  t.cluster.kill(n3);
  t.pass(3s);
  for (int key = 0; key < keys; ++key) t.put(n1, key, "v");
  const auto sync = [&t](Duration time) {
    auto task = t.cluster.sync_hints(n2, n3, time);
    return **sim::run(t.cluster.scheduler(), sim::outside, std::move(task), time + 5s);
  };
  const Status early = sync(3s);
  REQUIRE(early.has_error());
  CHECK(early.error().code == ErrorCode::timeout);
  CAPTURE(early.error().message);
  CHECK(early.error().message.find("it cannot be reached; it lacks 40 writes") !=
        std::string::npos);
  t.cluster.start(n3);
  REQUIRE(sync(30s).has_value());
  for (int key = 0; key < keys; ++key) CHECK(t.value(n3, key) == "v");
}

TEST_CASE("who waits until a node has everything waits for no member that was declared lost") {
  Healing t;
  t.pass(3s);
  t.cluster.kill(n3);
  t.pass(30s);
  const auto sync = [&t] {
    auto task = t.cluster.sync_hints(n1, n2, 10s);
    return **sim::run(t.cluster.scheduler(), sim::outside, std::move(task), 15s);
  };
  CHECK(sync().has_error());
  REQUIRE(t.cluster.carry_out(n1, cluster::ForgetLost{{n3}, true}, 5s));
  t.pass(1s);
  CHECK(sync().has_value());
}

TEST_CASE("a run is closed only when no hints are kept any more") {
  Healing t{SimCluster(1, {})};
  t.pass(3s);
  REQUIRE(t.post(n1, "/v1/hints/pause").status == 200);
  t.cluster.kill(n3);
  t.pass(3s);
  t.put(n1, 0, "v");
  t.cluster.start(n3);
  t.pass(3min);
  REQUIRE(t.value(n3, 0) == "v");
  CHECK_FALSE(t.cluster.state(n1)->closing.closed.up_to.contains(n3));
  REQUIRE(t.post(n1, "/v1/hints/resume").status == 200);
  t.pass(1min);
  CHECK(t.cluster.state(n1)->closing.closed.up_to.contains(n3));
}

TEST_CASE(
    "a pause of anti-entropy that did not reach a member names it, and holds for the others") {
  Healing t;
  t.pass(3s);
  t.cluster.kill(n3);
  t.pass(3s);
  const HttpResponse partly = t.post(n1, "/v1/anti-entropy/pause");
  CHECK(partly.status == 503);
  CHECK(partly.body.view().find("not completed on n3") != std::string_view::npos);
  CHECK(t.status(n1).paused);
  CHECK(t.status(n2).paused);
  t.cluster.start(n3);
  t.pass(5s);
  CHECK(t.post(n1, "/v1/anti-entropy/resume").status == 200);
  CHECK_FALSE(t.status(n2).paused);
}

SimClusterOptions no_old_names() {
  SimClusterOptions options;
  options.repair.old_names = 0;
  return options;
}

// Names would add up for ever; but a name that is forgotten too early brings its past back.
TEST_CASE("a dropped bucket's name is forgotten once nothing of it is left, and begins empty") {
  Healing t{SimCluster(2, no_old_names())};
  for (int key = 0; key < keys; ++key) t.put(n1, key, "old");
  for (const std::string name : {"b", "used"}) {
    REQUIRE(t.cluster.carry_out(n1, cluster::SetBucket{name, {}}, 5s));
    REQUIRE(t.cluster.carry_out(n1, cluster::DropBucket{name}, 5s));
  }
  // A write that begins before its node has heard of the drop is dropped with the bucket.
  const Epoch dropped = t.cluster.state(n1)->epoch;
  REQUIRE(t.cluster.wait(5s, [&] { return t.cluster.state(n2)->epoch >= dropped; }));
  auto writing = t.cluster.put(n2, {"used", "k"}, "new", std::nullopt, 2s);
  REQUIRE((*sim::run(t.cluster.scheduler(), sim::outside, std::move(writing), 10s))->has_value());
  t.cluster.kill(n3);  // who may have all of it still
  t.pass(60s);
  CHECK(t.cluster.state(n1)->buckets.contains("b"));
  t.cluster.start(n3);
  REQUIRE(t.cluster.wait(120s, [&] { return !t.cluster.state(n1)->buckets.contains("b"); }));
  t.pass(30s);
  CHECK(t.cluster.state(n1)->buckets.contains("used"));
  t.put(n2, 1, "new");
  t.pass(1s);  // two of three have it when the write is answered
  for (const NodeId node : {n1, n2, n3}) {
    CHECK(t.value(node, 1) == "new");
    CHECK(t.value(node, 2) == "none");
  }
  kv::List list;
  list.bucket = "b";
  auto listing = t.cluster.list(n1, std::move(list), 5s);
  const auto listed = **sim::run(t.cluster.scheduler(), sim::outside, std::move(listing), 10s);
  REQUIRE(listed.has_value());
  CHECK(listed->items.size() == 1);
}

TEST_CASE("a write to a name that is about to be forgotten waits, and is there afterwards") {
  Healing t;
  REQUIRE(t.cluster.carry_out(n1, cluster::SetBucket{"x", {}}, 5s));
  REQUIRE(t.cluster.carry_out(n1, cluster::DropBucket{"x"}, 5s));
  const auto closed = t.cluster.carry_out(n1, cluster::CloseNames{{"x"}}, 5s);
  REQUIRE(closed);
  REQUIRE(t.cluster.wait(5s, [&] { return t.cluster.state(n2)->epoch >= closed->epoch; }));
  auto writing = t.cluster.put(n2, {"x", "k"}, "v", std::nullopt, 10s);
  const auto written = sim::start(t.cluster.scheduler(), sim::outside, std::move(writing));
  t.pass(1s);
  CHECK_FALSE(written->has_value());
  REQUIRE(t.cluster.carry_out(n1, cluster::ForgetNames{closed->epoch, {"x"}}, 5s));
  t.pass(1s);
  REQUIRE((written->has_value() && **written && (***written).has_value()));
  auto reading = t.cluster.get(n3, {"x", "k"}, std::nullopt, 2s);
  const auto found = **sim::run(t.cluster.scheduler(), sim::outside, std::move(reading), 10s);
  REQUIRE(found.has_value());
  CHECK(found->values.size() == 1);
}

}  // namespace
}  // namespace ouro::node::repair_test
