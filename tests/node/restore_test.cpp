// Data directories that go back in time, joiners that are lost, and what a node reports of itself.
#include "cluster/state/boot_numbers.hpp"
#include "node/self_check.hpp"
#include "sim/run.hpp"
#include "tests/node/restore_faults.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::node::restore_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};
constexpr int keys = 12;

struct Bench {
  explicit Bench(SimClusterOptions options = {}) : cluster(1, options) { require_health(); }

  void require_health() {
    cluster.wait(60s, [&] { return faults.unhealthy().empty(); });
    const std::string problem = faults.unhealthy();
    CAPTURE(problem);
    REQUIRE(problem.empty());
  }
  template <class Answer>
  Answer done(Task<std::optional<kv::Outcome<Answer>>> task) {
    const auto outcome = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    REQUIRE((outcome && *outcome));
    INFO((**outcome ? "" : (*outcome)->error().detail));
    REQUIRE((*outcome)->has_value());
    return ***outcome;
  }
  void put_all(NodeId at, const std::string& bucket, int count = keys) {
    for (int i = 0; i < count; ++i) done(cluster.put(at, {bucket, std::to_string(i)}, "v", {}, 5s));
  }
  /// How many of the keys a strict read finds.
  int found(NodeId at, const std::string& bucket) {
    int count = 0;
    for (int i = 0; i < keys; ++i) {
      const kv::Get strict{{bucket, std::to_string(i)}, {}, {}, 2};
      count += done(cluster.get(at, strict, 5s)).values.empty() ? 0 : 1;
    }
    return count;
  }
  void start(NodeId machine) {
    cluster.start(machine);
    REQUIRE(cluster.wait(30s, [&] { return cluster.ready(machine); }));
  }
  /// Leaves n2 alone with the latest writes and deletes: n3 missed them, and n1 lost them.
  void lose_writes_on_n1() {
    put_all(n1, "old");
    cluster.scheduler().run_for(1s);
    faults.take_snapshot(n1);
    cluster.kill(n3);
    for (const NodeId at : {n1, n2})
      sim::run(cluster.scheduler(), sim::outside, cluster.pause_hints(at, n3, true), 10s);
    put_all(n1, "new");
    for (int i = 0; i < keys; ++i) done(cluster.remove(n1, {"old", std::to_string(i)}, {}, 5s));
    faults.roll_back(n1);
  }
  NodeId join() {
    const NodeId machine = cluster.add();
    REQUIRE(cluster.wait(30s, [&] { return cluster.ready(machine); }));
    return machine;
  }
  bool advises(NodeId at, std::string_view text) {
    return faults.http_get(at, "/v1/overview").body.view().contains(text);
  }

  SimCluster cluster;
  RestoreFaults faults{cluster, 1};
};

TEST_CASE("strict reads ask further replicas while a rolled-back one has not caught up") {
  SimClusterOptions options;
  options.repair.grace = 1h;  // anti-entropy fetches nothing
  Bench bench(options);
  bench.lose_writes_on_n1();
  bench.start(n1);
  bench.start(n3);
  for (const NodeId at : {n3, n1}) {
    CHECK(bench.found(at, "new") == keys);
    CHECK(bench.found(at, "old") == 0);
  }
}

TEST_CASE("a strict read waits out a short stall of the only replica that has caught up") {
  SimClusterOptions options;
  options.repair.grace = 1h;
  Bench bench(options);
  bench.lose_writes_on_n1();
  bench.start(n1);
  bench.start(n3);
  bench.cluster.scheduler().run_for(1s);
  bench.cluster.network().stall(n2, 500ms);
  CHECK(bench.found(n3, "old") == 0);
}

TEST_CASE("a rolled-back node is ready only when another may be stopped") {
  Bench bench;
  bench.lose_writes_on_n1();
  bench.start(n1);
  CHECK(bench.faults.http_get(n1, "/readyz").status == 503);
  REQUIRE(
      bench.cluster.wait(5s, [&] { return bench.faults.http_get(n1, "/readyz").status == 200; }));
  bench.cluster.kill(n2);
  bench.start(n3);
  CHECK(bench.found(n3, "new") == keys);
  CHECK(bench.found(n3, "old") == 0);
}

TEST_CASE("a follower that lost acknowledged metadata is readmitted by the same leader") {
  Bench bench;
  const NodeId leader = bench.cluster.group(n1).leader;
  const NodeId follower = leader == n1 ? n2 : n1;
  bench.faults.take_snapshot(follower);
  REQUIRE(bench.cluster.carry_out(leader, cluster::StageWeight{n3, 2}, 5s));
  bench.cluster.scheduler().run_for(1s);
  bench.faults.roll_back(follower);
  bench.start(follower);
  bench.require_health();
  CHECK(bench.cluster.wait(
      30s, [&] { return bench.cluster.group(follower).configuration.voters.size() == 3; }));
}

TEST_CASE("a node whose metadata the leader contradicts is not ready, and doctor names it") {
  Bench bench({.nodes = 2});
  const NodeId voter = bench.cluster.group(n1).leader;
  const NodeId learner = voter == n1 ? n2 : n1;
  bench.faults.take_snapshot(voter);
  for (const std::uint32_t weight : {2U, 3U, 4U})
    REQUIRE(bench.cluster.carry_out(learner, cluster::StageWeight{n2, weight}, 5s));
  bench.faults.roll_back(voter);
  bench.start(voter);
  bench.cluster.scheduler().run_for(5s);
  CHECK(bench.faults.http_get(learner, "/readyz").status == 503);
  CHECK(bench.advises(voter, "metadata_stopped"));

  for (const NodeId machine : {n1, n2}) bench.cluster.kill(machine);
  REQUIRE(bench.faults.recover({learner, voter}, false));
  for (const NodeId machine : {n1, n2}) bench.cluster.start(machine);
  bench.require_health();
  CHECK(bench.cluster.state(voter)->staged.at(n2).seat.weight == 4);
}

TEST_CASE("a directory of an earlier run is rejected although its boot number is greater") {
  Bench bench;
  bench.faults.take_snapshot(n3);
  bench.cluster.kill(n3);
  bench.start(n3);
  bench.require_health();
  CHECK(bench.cluster.node(n3).identity().boot >= cluster::timed_boot_min);
  bench.faults.roll_back(n3);
  bench.cluster.scheduler().run_for(5s);
  bench.cluster.start(n3);
  REQUIRE(bench.cluster.wait(30s, [&] { return bench.cluster.failure(n3).has_value(); }));
  CHECK(bench.cluster.failure(n3)->message.contains("--from-backup"));
}

// Between the two boots lie millions that never were, and all are closed.
TEST_CASE("after boots were closed a write's context still leaves out a sibling of long ago") {
  Bench bench({.nodes = 1});
  const kv::KeyName name{"b", "k"};
  const std::string absent = bench.done(bench.cluster.get(n1, name, {}, 5s)).context;
  bench.done(bench.cluster.put(n1, name, "sibling", {}, 5s));
  bench.cluster.kill(n1);
  bench.start(n1);
  REQUIRE(bench.cluster.wait(90s, [&] { return bench.cluster.state(n1)->closing.closed.at != 0; }));
  bench.cluster.scheduler().run_for(3s);
  const std::string context = bench.done(bench.cluster.put(n1, name, "a", absent, 5s)).context;
  CHECK(context.size() < 200);
  bench.done(bench.cluster.put(n1, name, "b", context, 5s));
  CHECK(bench.done(bench.cluster.get(n1, name, {}, 5s)).values.size() == 2);
}

// All boots of a removed node are closed, and a context has no form for a hole in them.
TEST_CASE("a write's context leaves out a sibling that a removed node wrote") {
  Bench bench({.nodes = 2});
  std::vector<std::string> absent;
  absent.reserve(keys);
  for (int i = 0; i < keys; ++i)
    absent.push_back(bench.done(bench.cluster.get(n1, {"b", std::to_string(i)}, {}, 5s)).context);
  bench.put_all(n1, "b");
  REQUIRE(bench.cluster.carry_out(n1, cluster::StageLeave{n2}, 5s));
  const auto plan = bench.cluster.plan(n1, 10s);
  REQUIRE((plan && bench.cluster.commit(n1, plan->hash, 10s)));
  REQUIRE(bench.cluster.wait(90s, [&] { return bench.cluster.state(n1)->closing.closed.at != 0; }));
  bench.cluster.scheduler().run_for(3s);
  for (std::size_t i = 0; i < absent.size(); ++i) {
    const kv::KeyName name{"b", std::to_string(i)};
    const auto first = bench.done(bench.cluster.put(n1, name, "a", absent[i], 5s));
    bench.done(bench.cluster.put(n1, name, "b", first.context, 5s));
    CHECK(bench.done(bench.cluster.get(n1, name, {}, 5s)).values.size() == 2);
  }
}

TEST_CASE("declaring a joiner lost rolls its join back") {
  Bench bench;
  bench.put_all(n1, "b");
  const std::vector<NodeId> owners = bench.cluster.state(n1)->table.owners;
  const NodeId joiner = bench.join();
  const auto plan = bench.cluster.plan(n1, 10s);
  REQUIRE(plan);
  bench.cluster.kill(joiner);
  REQUIRE(bench.cluster.commit(n1, plan->hash, 10s));
  CHECK(bench.cluster.wait(20s, [&] { return bench.advises(n1, "change_waits"); }));
  const auto lost = bench.cluster.carry_out(n1, cluster::ForgetLost{{joiner}, false}, 10s);
  REQUIRE(lost);
  CHECK(lost->what.contains("rolled back"));
  REQUIRE(bench.cluster.wait(60s, [&] { return !bench.cluster.state(n1)->change; }));
  CHECK(bench.cluster.state(n1)->table.owners == owners);
  CHECK(bench.advises(n1, "ouro cluster unstage"));
  bench.cluster.kill(n2);
  CHECK(bench.found(n1, "b") == keys);
}

TEST_CASE("doctor names a node at whose address a new one has joined") {
  Bench bench;
  bench.cluster.kill(n3);
  bench.cluster.scheduler().run_for(5s);
  CHECK_FALSE(bench.advises(n1, "address_reused"));
  bench.cluster.wipe(n3);
  bench.start(n3);
  CHECK(bench.cluster.wait(10s, [&] { return bench.advises(n1, "address_reused"); }));
}

TEST_CASE("a throttled join of small keys takes about as long as its plan says") {
  Bench bench({.nodes = 1, .transfer_bytes_per_second = 8 << 10});
  bench.join();
  bench.cluster.scheduler().run_for(70s);  // until the work of the start is over
  REQUIRE(bench.cluster.plan(n1, 10s));    // measures the node while it is empty
  bench.put_all(n1, "b", 200);
  bench.cluster.scheduler().run_for(2s);
  const auto plan = bench.cluster.plan(n1, 10s);
  REQUIRE((plan && plan->seconds));
  const Instant began = bench.cluster.clock().now();
  REQUIRE(bench.cluster.commit(n1, plan->hash, 10s));
  REQUIRE(bench.cluster.wait(120s, [&] { return !bench.cluster.state(n1)->change; }));
  const double took = std::chrono::duration<double>(bench.cluster.clock().now() - began).count();
  CHECK(static_cast<double>(*plan->seconds) > took / 1.5);
  CHECK(static_cast<double>(*plan->seconds) < took * 1.5);
}

constexpr Instant started{100s};

/// The codes of the faults, with a "!" behind those that fail /readyz.
std::string codes(FaultDetector& detector, const SelfSigns& signs, Duration after) {
  std::string text;
  for (const api::NodeFault& fault : detector.look(signs, started + after))
    text += fault.code + (fault.blocks_serving ? "!" : "");
  return text;
}

TEST_CASE("catching up delays readiness once, and not for long") {
  SelfSigns behind;
  behind.catching_up = true;
  FaultDetector slow(started);
  CHECK(codes(slow, behind, 9s) == "catching_up!");
  CHECK(codes(slow, behind, 10s) == "catching_up");
  FaultDetector ready(started);
  CHECK(codes(ready, {}, 0s).empty());
  CHECK(codes(ready, behind, 1s) == "catching_up");  // a co-owner has come back
}

TEST_CASE("a missing metadata quorum is reported and leaves the node ready") {
  SelfSigns signs;
  signs.registered = false;
  FaultDetector detector(started);
  CHECK(codes(detector, signs, 5s).empty());
  CHECK(codes(detector, signs, 15s) == "not_registered");
}

TEST_CASE("lost metadata and another founding are reported and leave the node ready") {
  SelfSigns signs;
  signs.forgot = true;
  FaultDetector detector(started);
  CHECK(codes(detector, signs, 0s).empty());
  CHECK(codes(detector, signs, 11s) == "metadata_lost");
  signs.forgot = false;
  signs.foreign_peer = "n2";
  CHECK(codes(detector, signs, 12s) == "foreign_founding");
}

TEST_CASE("a node that is stuck at an old epoch is unready once it rejects requests") {
  SelfSigns signs;
  signs.epoch = 5;
  signs.peer_epoch = 9;
  FaultDetector detector(started);
  CHECK(codes(detector, signs, 0s).empty());
  CHECK(codes(detector, signs, 11s) == "metadata_behind");
  signs.missed_epoch = 8;
  CHECK(codes(detector, signs, 12s) == "metadata_behind!");
  signs.epoch = 6;  // it makes progress
  CHECK(codes(detector, signs, 13s).empty());
}

}  // namespace
}  // namespace ouro::node::restore_test
