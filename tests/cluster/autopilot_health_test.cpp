// The autopilot's decisions on sick nodes and on partial rebuilds.
#include "cluster/connectivity.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/autopilot_fixture.hpp"
#include "tests/cluster/strong_fixture.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster::autopilot_health_test {
namespace {

using namespace std::chrono_literals;
using namespace autopilot_test;
using namespace testing;

TEST_CASE("load, a full disk and a rebuild are no sickness", "[autopilot]") {
  using namespace swim;
  for (const Health bit :
       {health_loop_lag, health_disk_stall, health_not_serving, health_disk_full})
    CHECK(node_health(swim::State::alive, bit) == NodeHealth::healthy);
  for (const Health bit :
       {health_disk_hangs, health_disk_failed, health_crashing, health_cut_off}) {
    CHECK(node_health(swim::State::suspect, bit) == NodeHealth::sick);
    CHECK(node_health(swim::State::dead, bit) == NodeHealth::dead);
  }
}

TEST_CASE("a node is cut off if most of its peers need a relay", "[autopilot]") {
  CHECK(is_cut_off(placement_view(founded(4)), n1, {n2, n4}));
  CHECK_FALSE(is_cut_off(placement_view(founded(5)), n1, {n2, n4}));
  CHECK_FALSE(is_cut_off(placement_view(founded(2)), n1, {n2}));
}

TEST_CASE("a sickness outlasts restarts, and ends after lasting health", "[autopilot]") {
  HealthTimer timer;
  timer.observe(NodeHealth::sick, Instant(10s));
  timer.observe(NodeHealth::dead, Instant(20s));
  timer.observe(NodeHealth::healthy, Instant(60s));
  CHECK_FALSE(timer.at(Instant(61s)).is_down());
  timer.observe(NodeHealth::sick, Instant(62s));
  CHECK(timer.at(Instant(70s)).is_down(60s));
  timer.observe(NodeHealth::healthy, Instant(70s));
  timer.observe(NodeHealth::unknown, Instant(85s));
  timer.observe(NodeHealth::healthy, Instant(86s));
  timer.observe(NodeHealth::dead, Instant(101s));
  CHECK_FALSE(timer.at(Instant(105s)).is_down(6s));
}

TEST_CASE("a sick node is taken out, and stays a member while it responds", "[autopilot]") {
  Fixture f(6);
  f.sick(n1, 29min);
  CHECK(f.refusals().empty());
  f.sick(n1, 30min);
  CHECK(f.step() == "out n1");
  carry_through(f.state);
  f.facts.proofs[n1] = {f.state.epoch};
  CHECK(f.refusals().empty());
  SECTION("another node wants its name") {
    f.facts.claims = {request(9, "n1")};
    CHECK(f.refusals() == Reasons{"name_in_use"});
  }
  SECTION("it recovers") {
    f.up(n1, 29min);
    CHECK(f.refusals().empty());
    f.up(n1, 30min);
    CHECK(f.step() == "restore n1");
  }
  SECTION("it stops") {
    f.down(n1, 29min);
    CHECK(f.refusals().empty());
    f.down(n1, 30min);
    CHECK(f.step() == "remove n1");
    CHECK(f.state.autopilot.intended_owners == 6);
  }
  SECTION("the fault spreads") {
    f.sick(n2);
    CHECK(f.refusals() == Reasons{"too_many_down"});
    f.up(n2);
    f.sick(n4);
    CHECK(f.refusals() == Reasons{"zone_down", "too_many_down"});
  }
}

TEST_CASE("the last node to recover from a storage outage is not taken out", "[autopilot]") {
  Fixture f(6);
  f.sick(n1);
  f.facts.health[n2] = {NodeHealth::healthy, 5s, Duration(1h), true};
  CHECK(f.refusals() == Reasons{"too_many_down"});
  f.up(n2);
  CHECK(f.step() == "out n1");
}

TEST_CASE("a sick node receives no arcs", "[autopilot]") {
  Fixture f(3);
  done(f.state, request(4, "n4"));
  f.sick(n4, 1min);
  CHECK(f.refusals().empty());
  f.sick(n4);
  CHECK(f.step() == "out n4");
}

TEST_CASE("a bucket with w=1 moves, and reads of all replicas wait for the hand-over",
          "[autopilot]") {
  Fixture f(4);
  BucketProperties cache;
  cache.w = 1;
  done(f.state, SetBucket{"cache", cache});
  carry_through(f.state);
  const auto failing = [&](const char* bucket, unsigned r) {
    const View view = view_of(f.state, nullptr);
    std::size_t arcs = 0;
    for (ring::Arc arc = 0; arc < f.state.arc_count(); ++arc)
      if (absent_replica(view, bucket, arc, {Access::read, r}) == n1) ++arcs;
    return arcs;
  };
  f.down(n1);
  CHECK(f.step() == "out n1");
  CHECK(f.move_without({n1}).empty());
  const std::size_t moved = failing("cache", 3);
  CHECK(moved > 0);
  CHECK(failing("cache", 2) + failing("other", 3) == 0);
  SECTION("it is declared lost") { done(f.state, ForgetLost{{n1}}); }
  SECTION("it is declared lost after writes with one copy") {
    done(f.state, MarkSingleCopy{n2});
    CHECK(refused(f.state, ForgetLost{{n1}}).code == ErrorCode::denied);
    CHECK(f.decision().report.refusals.at(0).command.ends_with(" --accept-data-loss"));
    done(f.state, StageLeave{n1});
    const auto plan = plan_change(f.state, {});
    REQUIRE(plan.has_value());
    CHECK(refused(f.state, commit_of(*plan)).code == ErrorCode::denied);
    done(f.state, ForgetLost{{n1}, true});
  }
  SECTION("it hands over after a doubling") {
    done(f.state, DoubleArcs{128});
    CHECK(failing("cache", 3) == 2 * moved);
    done(f.state, Settled{n1, f.state.epoch});
  }
  SECTION("it is restored first") {
    f.up(n1);
    CHECK(f.step() == "restore n1");
    CHECK(refused(f.state, Settled{n1, f.state.epoch}).code == ErrorCode::busy);
    carry_through(f.state);
    done(f.state, Settled{n1, f.state.epoch});
  }
  CHECK(failing("cache", 3) == 0);
}

TEST_CASE("only the arcs that have lost two replicas wait", "[autopilot]") {
  Fixture f(12, 128, 1);
  BucketProperties bucket;
  SECTION("default quorums") {}
  SECTION("w=1") { bucket.w = 1; }
  done(f.state, SetBucket{"b", bucket});
  carry_through(f.state);
  const ArcLists lists(f.state);
  const std::vector<NodeId> owners = lists.lists(0, 3).old_list;
  const std::set dead{owners[0], owners[1]};
  std::vector<ring::Arc> shared;
  for (ring::Arc arc = 0; arc < f.state.arc_count(); ++arc)
    if (std::ranges::count_if(lists.lists(arc, 3).old_list,
                              [&](NodeId node) { return dead.contains(node); }) == 2)
      shared.push_back(arc);
  f.down(owners[0]);
  f.down(owners[1], 29min);
  CHECK(f.refusals().contains("sole_copy"));
  f.down(owners[1]);
  f.step();
  CHECK(f.move_without(dead) == shared);
  CHECK(f.refusals() == Reasons{"sole_copy"});
  const AutoRefusal refusal = f.decision().report.refusals.at(0);
  CHECK(refusal.detail.contains("arcs 0, "));
  CHECK(refusal.command.ends_with(" --accept-data-loss"));
  for (const auto& [node, known] : f.state.members) {
    if (dead.contains(node)) continue;
    f.down(node);
    CHECK(f.refusals().contains("change_stuck"));
    f.up(node);
  }
}

TEST_CASE("a bucket with n=1 holds back only its own arcs, and is named", "[autopilot]") {
  Fixture f(6);
  BucketProperties single;
  single.n = 1;
  done(f.state, SetBucket{"single", single});
  carry_through(f.state);
  f.down(n1);
  CHECK(f.step() == "out n1");
  CHECK(std::ssize(f.move_without({n1})) == std::ranges::count(f.state.table.owners, n1));
  CHECK(f.decision().report.refusals.at(0).detail.contains("bucket single"));
}

TEST_CASE("a region without a spare node does not keep another from healing", "[autopilot]") {
  Fixture f(7, 64, 1, 5);
  BucketProperties global;
  global.n = 6;
  global.regions = {{region_of(f.state, n1), 3}, {region_of(f.state, n7), 3}};
  SECTION("default quorums") {}
  SECTION("w=1") { global.w = 1; }
  done(f.state, SetBucket{"global", global});
  carry_through(f.state);
  f.down(n4);
  f.down(n7);
  CHECK(f.step() == "out n4");
  CHECK(f.move_without({n4, n7}).empty());
  CHECK(f.refusals() == Reasons{"too_few_nodes"});
  CHECK(f.decision().report.refusals.at(0).command ==
        "ouro serve --join 10.0.0.1:7170 --region us");
}

TEST_CASE("a region heals while another is down, unless a read there could miss a write",
          "[autopilot]") {
  Fixture f(7, 64, 1, 5);
  BucketProperties global;
  global.n = 6;
  global.regions = {{region_of(f.state, n1), 3}, {region_of(f.state, n7), 3}};
  bool heals = false;
  SECTION("equal halves") { heals = true; }
  SECTION("a majority in this region") {
    global.n = 5;
    global.regions.back().n = 2;
  }
  SECTION("a write quorum in this region") {
    global.scope = Scope::global;
    global.w = 3;
  }
  done(f.state, SetBucket{"global", global});
  carry_through(f.state);
  const std::set dead{n4, NodeId(5), NodeId(6), n7};
  for (const NodeId node : dead) f.down(node);
  if (heals) {
    CHECK(f.step() == "out n4");
    CHECK(f.move_without(dead).empty());
  } else {
    REQUIRE(f.refusals().contains("sole_copy"));
    CHECK(f.decision().report.refusals.back().detail.starts_with("without n4, arcs "));
  }
}

TEST_CASE("the commands of operator_staged end that refusal", "[autopilot]") {
  Fixture f(6);
  f.down(n1);
  for (const NodeId node : {n2, n4}) done(f.state, StageWeight{node, 2});
  CHECK(f.decision().report.refusals.at(0).detail.contains("for n2, n4:"));
  for (const NodeId node : {n2, n4}) {
    CHECK(f.decision().report.refusals.at(0).command ==
          "ouro cluster unstage " + f.state.members.at(node).name);
    done(f.state, Unstage{node});
  }
  CHECK(f.step() == "out n1");
}

TEST_CASE("the commands of name_in_use end that refusal", "[autopilot]") {
  Fixture f(3);
  f.facts.claims = {request(9, "n1")};
  CHECK(f.decision().report.refusals.at(0).command == "ouro serve --join 10.0.0.1:7170 --name n4");
  f.down(n1);
  CHECK(f.step() == "rename old-1");
  f.facts.claims.clear();
  CHECK(f.step() == "replace old-1, join n1");
  carry_through(f.state);
  f.up(n1);
  done(f.state, Settled{n1, f.state.epoch});
  const AutoRefusal refusal = f.decision().report.refusals.at(0);
  CHECK(refusal.detail.contains("arcs 0, "));
  CHECK(refusal.command == "ouro cluster autopilot retire old-1");
  done(f.state, RetireMembers{{n1}});
  CHECK(f.refusals().empty());
}

TEST_CASE("healing one region moves no shard to a dead node of another", "[autopilot]") {
  Fixture f(7, 64, 1, 5);
  const RegionId eu = region_of(f.state, n1), us = region_of(f.state, n7);
  BucketProperties properties = strong_properties(4);
  properties.regions = {{eu, 2}, {us, 1}};
  create_strong_bucket(f.state, "strong", properties);
  for (auto& [bucket_name, strong] : f.state.strong.edit())
    for (ShardPlacement& shard : strong.shards)
      shard.wanted = shard.voters = shard.replicas = {n1, n2, NodeId(5)};
  f.down(n4);
  f.down(n7, 1min);
  CHECK(f.step() == "out n4");
}

}  // namespace
}  // namespace ouro::cluster::autopilot_health_test
