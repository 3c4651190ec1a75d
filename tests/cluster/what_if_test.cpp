// Questions about a cluster that does not change by them.
#include "cluster/planning/what_if.hpp"

#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/arc_lists.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <algorithm>

namespace ouro::cluster::what_if_test {
namespace {

using namespace testing;

TEST_CASE("with one of three nodes down everything goes on") {
  const State state = serving(3);
  const std::vector<Outage> outage = outages(state, {NodeId(2)});
  REQUIRE(outage.size() == 1);
  CHECK(outage[0].n == 3);
  CHECK(outage[0].defaults);
  CHECK(outage[0].weakened == 16);
  CHECK(outage[0].no_reads.empty());
  CHECK(outage[0].no_writes.empty());
}

TEST_CASE("with two of three nodes down nothing has a quorum, and all data a copy") {
  const State state = serving(3);
  const Outage outage = outages(state, {NodeId(1), NodeId(2)}).at(0);
  CHECK(outage.no_reads.size() == 16);
  CHECK(outage.no_writes.size() == 16);
  CHECK(outage.no_replica.empty());
  CHECK(outages(state, {NodeId(1), NodeId(2), NodeId(3)}).at(0).no_replica.size() == 16);
}

TEST_CASE("an outage is told for each N, by the bucket that needs most") {
  State state = serving(5);
  BucketProperties careful;
  careful.n = 5;
  careful.r = 2;
  careful.w = 5;
  done(state, SetBucket{"careful", careful});
  const std::vector<Outage> outage = outages(state, {NodeId(4)});
  REQUIRE(outage.size() == 2);
  CHECK(outage[0].no_writes.empty());
  CHECK(outage[1].buckets == std::vector<std::string>{"careful"});
  CHECK_FALSE(outage[1].defaults);
  CHECK(outage[1].no_writes.size() == 16);
  CHECK(outage[1].no_reads.empty());
}

TEST_CASE("while an arc moves a write needs both of its lists") {
  State state = serving(3);
  done(state, upgraded(join(9, "n9")));
  done(state, plan(state));
  const ring::Arc arc = ArcLists(state).changing().at(0);
  const NodeId gone = ArcLists(state).outgoing(arc, 3).at(0);
  const auto lists = ArcLists(state).lists(arc, 3);
  const NodeId stays = *std::ranges::find_if(
      lists.new_list, [&](NodeId node) { return node != gone && node != NodeId(4); });
  done(state, StartArcs{state.change->id, {arc}});
  // Of the old list {gone, stays} are down, of the new one only `stays`.
  const Outage outage = outages(state, {gone, stays}).at(0);
  CHECK(std::ranges::binary_search(outage.no_writes, arc));
  CHECK(std::ranges::binary_search(outage.no_reads, arc));
}

TEST_CASE("a plan for nodes that do not exist yet leaves the cluster alone") {
  const State state = serving(3, 64);
  const Result<State> imagined = imagine(state, {{"b", 1}, {"b", 2}}, {NodeId(1)});
  REQUIRE(imagined.has_value());
  CHECK(member_named(*imagined, "new1"));
  const Result<TopologyPlan> plan = plan_change(*imagined, {});
  REQUIRE(plan.has_value());
  CHECK(plan->nodes.size() == 5);
  CHECK(plan->replicas > 0);
  CHECK(state.staged.empty());
  CHECK(imagine(state, {{"b", 0}}, {}).error().code == ErrorCode::invalid_argument);
}

TEST_CASE("what a change has still to copy gets less until it is nothing") {
  State state = serving(3, 64);
  done(state, upgraded(join(9, "n9")));
  PlanKnowledge knowledge;
  knowledge.sizes[3].assign(64, 1000);
  knowledge.bytes_per_second = 1000;
  CHECK(outstanding(state, knowledge).bytes == 0);
  const Result<TopologyPlan> planned = plan_change(state, knowledge);
  REQUIRE(planned.has_value());
  done(state, commit_of(*planned));
  std::uint64_t left = outstanding(state, knowledge).bytes;
  CHECK(left == planned->bytes);
  while (state.change) {
    carry_on(state);
    const Outstanding now = outstanding(state, knowledge);
    CHECK(now.bytes <= left);
    CHECK((now.bytes == 0) == (now.arcs == 0));
    left = now.bytes;
  }
  CHECK(left == 0);
  CHECK(outstanding(state, knowledge).receivers.empty());
}

}  // namespace
}  // namespace ouro::cluster::what_if_test
