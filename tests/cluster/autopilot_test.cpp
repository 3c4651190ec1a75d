#include "cluster/planning/autopilot.hpp"

#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/node_keys.hpp"
#include "ring/planner.hpp"
#include "tests/cluster/autopilot_fixture.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <set>
#include <string>

namespace ouro::cluster::autopilot_test {
namespace {

using namespace std::chrono_literals;
using namespace testing;

TEST_CASE("the autopilot takes a node out after down_after, and restores it", "[autopilot]") {
  Fixture f(6);
  f.down(n1, 29min);
  CHECK(f.refusals().empty());
  CHECK(f.decision().report.waiting.at(0).seconds == 60);
  f.down(n1, 30min);
  done(f.state, SetAutopilot{{}, 0});
  CHECK(f.refusals().empty());
  done(f.state, SetAutopilot{{}, 1800});
  CHECK(f.step() == "out n1");
  carry_through(f.state);
  CHECK(std::ranges::min(f.state.changed_at) == f.state.epoch);
  f.up(n1, 29s);
  CHECK(f.refusals().empty());
  f.up(n1, 30s);
  CHECK(f.step() == "restore n1");
  carry_through(f.state);
  CHECK(f.state.autopilot.out.empty());
}

TEST_CASE("only a current proof without the mark removes a member", "[autopilot]") {
  Fixture f(6);
  f.facts.proofs[n1] = {f.state.epoch};
  f.take_out(n1);
  CHECK(f.refusals().empty());
  CHECK(f.decision().proofs_needed == std::set{n1});
  f.facts.proofs[n1] = {f.state.epoch, Error{ErrorCode::busy, "n2 is down"}};
  CHECK(f.refusals() == Reasons{"unproven"});
  f.facts.proofs[n1] = {f.state.epoch};
  SECTION("unmarked") {
    CHECK(f.step() == "remove n1");
    CHECK(rejoin_of(f.state, n1) == Rejoin::discard_data);
  }
  SECTION("marked") {
    done(f.state, MarkSingleCopy{n2});
    CHECK(f.refusals() == Reasons{"marked"});
    done(f.state, SuspendMark());
    CHECK(refused(f.state, AutoStep{f.state.epoch, {{n1, AutoAction::remove}}}).code ==
          ErrorCode::denied);
    done(f.state, ForgetLost{{n1}});
    CHECK(f.step() == "remove n1");
    CHECK(rejoin_of(f.state, n1) == Rejoin::never);
  }
  SECTION("after another node was declared lost") {
    done(f.state, ForgetLost{{n2}});
    CHECK(f.step() == "mark");
  }
  SECTION("after an operator removed another node") {
    done(f.state, StageLeave{n2});
    done(f.state, commit_of(*plan_change(f.state, {})));
    carry_through(f.state);
    CHECK(f.refusals() == Reasons{"marked"});
  }
}

TEST_CASE("the mark is cleared only if it was not set again during the sync", "[autopilot]") {
  Fixture f(3);
  done(f.state, SetAutopilot{false});
  done(f.state, SetAutopilot{true});
  done(f.state, SuspendMark());
  f.facts.proofs[NodeId{}] = {f.state.epoch};
  done(f.state, MarkSingleCopy{n1});
  done(f.state, SuspendMark());
  CHECK(f.refusals().empty());
  f.facts.proofs[NodeId{}] = {f.state.epoch};
  CHECK(f.step() == "unmark");
}

TEST_CASE("the autopilot leaves a zone outage alone", "[autopilot]") {
  Fixture f(12);
  for (const NodeId node : {n1, n4, n7, n10}) f.down(node);
  CHECK(f.refusals() == Reasons{"zone_down", "too_many_down"});
  f.up(n10);
  CHECK(f.step() == "out n1, out n4, out n7");

  Fixture small(4);
  small.down(n2);  // alone in its zone
  CHECK(small.step() == "out n2");
}

TEST_CASE("the autopilot says why it moves no arcs", "[autopilot]") {
  Fixture f(6);
  f.down(n1);
  BucketProperties bucket;
  Reasons expected{"sole_copy"};
  SECTION("r=1 and w=3") {
    bucket.r = 1;
    bucket.w = 3;
  }
  SECTION("two replicas") {
    f.down(n2, 1s);
    f.down(NodeId(3), 1s);
    expected = {"too_many_down"};
  }
  SECTION("n=6") {
    bucket.n = 6;
    expected = {"too_few_nodes"};
  }
  SECTION("tables that the samples missed") {
    for (auto& [node, disk] : f.space.disks) disk = {1'000'000, 500'000, 500'000};
    expected = {"no_space"};
  }
  SECTION("an unknown disk") {
    f.space.disks.erase(n4);
    expected = {"no_space"};
  }
  SECTION("a receiver that has just started") {
    f.up(n4, 1s);
    expected = {"receiver_down"};
  }
  SECTION("a staged weight") {
    done(f.state, StageWeight{n2, 2});
    expected = {"operator_staged"};
  }
  done(f.state, SetBucket{"b", bucket});
  carry_through(f.state);
  CHECK(f.refusals() == expected);
}

TEST_CASE("stable nodes join together, after the arcs are doubled", "[autopilot]") {
  Fixture f(3, 32);
  done(f.state, request(4, "n4"));
  const NodeId n5 = done(f.state, request(5, "n5")).node;
  f.up(n4, 31s);
  f.up(n5, 29s);
  CHECK(f.refusals().empty());
  f.up(n5, 30s);
  CHECK(f.step() == "double");
  CHECK(f.step() == "join n4, join n5");
  SECTION("a joiner dies") {
    f.down(n5);
    CHECK(f.step() == "abort n5");
    carry_through(f.state);
    CHECK(f.step() == "out n5");
    CHECK(f.step() == "join n4");
  }
  SECTION("an operator aborts") {
    done(f.state, Abort{f.state.change->id});
    CHECK_FALSE(f.state.autopilot.enabled);
  }
}

TEST_CASE("a new node relieves nodes whose disks are above the limit", "[autopilot]") {
  Fixture f(7, 128, 1);
  for (const auto& [node, known] : f.state.members)
    f.space.disks[node] = {1'000'000, 40'000, 850'000};
  Join wish = join(8, "n8", {"0"});
  wish.registration.features.max = feature_level_max;
  f.space.disks[done(f.state, wish).node] = {2'000'000, 2'000'000};
  CHECK(f.refusals() == Reasons{"no_space"});  // this plan also moves arcs to an old node
  for (std::uint32_t node = 1; node <= 7; ++node) f.space.disks[NodeId(node)].free = 150'000;
  CHECK(f.step() == "join n8");
}

TEST_CASE("a new node without space does not keep another from joining", "[autopilot]") {
  Fixture f(3);
  done(f.state, request(4, "n4"));
  done(f.state, request(5, "n5"));
  f.space.disks[n4].free = 0;
  CHECK(f.step() == "join n5");
  carry_through(f.state);
  CHECK(f.refusals() == Reasons{"no_space"});
}

TEST_CASE("a receiver that dies during an automatic change is reported", "[autopilot]") {
  Fixture f(6);
  f.down(n1);
  f.step();
  f.down(n4);
  CHECK(f.refusals().contains("change_stuck"));
}

TEST_CASE("a change that needs a dead node because of corrupt data is reported", "[autopilot]") {
  Fixture f(6);
  f.down(n1);
  f.step();
  f.facts.damaged = {n4};  // in the zone of n1, so they share no arc
  CHECK(f.refusals().empty());
  f.facts.damaged = {n2};
  CHECK(f.refusals() == Reasons{"change_stuck"});
}

TEST_CASE("a change that lacks only the confirmations of dead nodes is reported", "[autopilot]") {
  Fixture f(6);
  f.down(n1);
  f.step();
  done(f.state, StartArcs{f.state.change->id, in_phase(f.state, ArcPhase::before)});
  for (const ring::Arc arc : in_phase(f.state, ArcPhase::write_both)) cover(f.state, arc);
  CHECK(f.refusals().empty());
  f.down(n2, 1min);
  CHECK(f.refusals().contains("change_stuck"));
}

TEST_CASE("an empty node takes the name, key and arcs of a dead member", "[autopilot]") {
  Fixture f(3);
  Join claim = request(9, "n1");
  claim.key = "key";
  done(f.state, SetNodeKey{n1, "key"});
  CHECK(refused(f.state, claim).code == ErrorCode::busy);
  f.facts.claims = {claim};
  CHECK(f.refusals() == Reasons{"name_in_use"});
  f.down(n1, 29s);
  CHECK(f.refusals().empty());
  f.down(n1, 30s);
  SECTION("a valid key") {
    CHECK(f.step() == "rename old-1");
    CHECK(former_key_owners(f.state, n4) == std::vector{n1});
    CHECK(f.step() == "replace old-1, join n1");
  }
  SECTION("a revoked key") {
    f.state.access.revocations["key"] = {};
    CHECK(refused(f.state, claim).code == ErrorCode::denied);
    CHECK(f.refusals().empty());
  }
}

TEST_CASE("a retired node is removed once it has settled and stopped", "[autopilot]") {
  Fixture f(4);
  CHECK(refused(f.state, RetireMembers{{n1, n4}}).code == ErrorCode::denied);
  done(f.state, RetireMembers{{n4}});
  done(f.state, MarkSingleCopy{n1});
  CHECK(f.step() == "retire n4");
  carry_through(f.state);
  CHECK(f.state.autopilot.intended_owners == 0);
  done(f.state, Settled{n4, f.state.epoch});
  CHECK(f.refusals().empty());
  SECTION("it stops") {
    f.down(n4, 30s);
    CHECK(f.step() == "remove n4");
  }
  SECTION("it is admitted") {
    done(f.state, AdmitMember{"n4"});
    CHECK(f.step() == "restore n4");
  }
}

TEST_CASE("the autopilot needs feature level 5", "[autopilot]") {
  State state = founded_at(4, 3);
  CHECK(refused(state, SetAutopilot{true}).code == ErrorCode::unsupported);
}

}  // namespace
}  // namespace ouro::cluster::autopilot_test
