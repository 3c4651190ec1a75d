#include "cluster/planning/steward_plan.hpp"

#include "cluster/planning/topology_plan.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <algorithm>

namespace ouro::cluster::steward_plan_test {
namespace {

using namespace testing;

/// `nodes` nodes with 16 arcs, and a committed change in which one more joins.
State joining(std::uint32_t nodes) {
  State state = serving(nodes);
  done(state, upgraded(join(500, "new")));
  const Result<TopologyPlan> plan = plan_change(state, {});
  REQUIRE(plan.has_value());
  done(state, commit_of(*plan));
  return state;
}

NodeId newcomer(const State& state) { return *member_named(state, "new"); }

/// Takes one arc that comes to the newcomer to read_new and returns it.
ring::Arc read_new(State& state) {
  const std::vector<ring::Arc> arcs = arcs_to_start(state, ArcLists(state), 1);
  REQUIRE(arcs.size() == 1);
  done(state, StartArcs{state.change->id, arcs});
  cover(state, arcs[0]);
  return arcs[0];
}

TEST_CASE("each report of a receiver brings one more arc within the leader's reach", "[seed]") {
  State state = joining(2);
  ReceiverReports receiver{newcomer(state)};
  const auto next = [&] { return arcs_to_start(state, ArcLists(state), arcs_per_node(state)); };
  const auto safe = [&] { return arcs_out_of_reach(state, ArcLists(state), receiver); };
  const std::vector<ring::Arc> first = next(), later = safe();
  REQUIRE(later.size() == 8);
  done(state, StartArcs{state.change->id, first});
  CHECK(safe() == later);
  receiver.reported.insert(first.front());
  CHECK(safe() == std::vector(later.begin() + 1, later.end()));
  cover(state, first.front());
  CHECK(next() == std::vector{later.front()});
}

TEST_CASE("as many arcs are started as every node may have coming in") {
  State state = joining(3);
  CHECK(arcs_to_start(state, ArcLists(state), 2).size() == 2);
  const std::vector<ring::Arc> first = arcs_to_start(state, ArcLists(state), 2);
  done(state, StartArcs{state.change->id, first});
  CHECK(arcs_to_start(state, ArcLists(state), 2).empty());
  CHECK(arcs_to_start(state, ArcLists(state), 3).size() == 1);
}

TEST_CASE("arcs that start together lie in both halves of the ring") {
  State state = joining(3);
  const std::vector<ring::Arc> arcs = arcs_to_start(state, ArcLists(state), 4);
  CHECK(arcs.front() < state.arc_count() / 2);
  CHECK(arcs.back() >= state.arc_count() / 2);
}

// What moved while the rest cannot could not be taken back without its old owners.
TEST_CASE("no arc is started while one of them has nobody left to go to") {
  State state = serving(3);
  BucketProperties one;
  one.n = 1;
  done(state, SetBucket{"one", one});
  done(state, upgraded(join(500, "new")));
  done(state, commit_of(*plan_change(state, {})));
  CHECK_FALSE(arcs_to_start(state, ArcLists(state), 2).empty());
  done(state, ForgetLost{{newcomer(state)}, true});
  CHECK(arcs_to_start(state, ArcLists(state), 2).empty());
  done(state, Abort{state.change->id});
  CHECK_FALSE(state.change.has_value());
}

TEST_CASE("nothing is started or finished while no change runs") {
  const State state = serving(3);
  CHECK(arcs_to_start(state, ArcLists(state), 8).empty());
  CHECK(words_needed(state, ArcLists(state)).empty());
  CHECK(arcs_to_finish(state, ArcLists(state), {}).empty());
}

TEST_CASE("an arc is finished once the old owners that do not know are too few for a read") {
  State state = joining(3);
  const ring::Arc arc = read_new(state);
  const ArcLists lists(state);
  const std::vector<NodeId> old_list = lists.lists(arc, 3).old_list;
  REQUIRE(old_list.size() == 3);
  const Epoch epoch = state.changed_at[arc];
  CHECK(words_needed(state, lists).size() == 3);
  CHECK(words_needed(state, lists).at(old_list[0]) == epoch);
  CHECK(arcs_to_finish(state, lists, {}).empty());
  // The other two could still answer a read between them.
  CHECK(arcs_to_finish(state, lists, {{old_list[0], epoch}}).empty());
  CHECK(arcs_to_finish(state, lists, {{old_list[0], epoch}, {old_list[1], epoch - 1}}).empty());
  CHECK(arcs_to_finish(state, lists, {{old_list[0], epoch}, {old_list[2], epoch + 1}}) ==
        std::vector<ring::Arc>{arc});
}

// A list that grows has no node that leaves it; its one old owner, cut off, once went on to answer
// reads alone.
TEST_CASE("an arc whose list grows waits for the old owner to know") {
  State state = joining(1);
  const ring::Arc arc = read_new(state);
  const ArcLists lists(state);
  REQUIRE(lists.outgoing(arc).empty());
  CHECK(arcs_to_finish(state, lists, {{newcomer(state), state.epoch}}).empty());
  CHECK(arcs_to_finish(state, lists, {{NodeId(1), state.changed_at[arc]}}) ==
        std::vector<ring::Arc>{arc});
}

TEST_CASE("a bucket that reads from one replica needs all old owners to know") {
  State state = serving(3);
  BucketProperties quick = state.defaults;
  quick.r = 1;
  done(state, SetBucket{"quick", quick});
  done(state, upgraded(join(500, "new")));
  done(state, commit_of(*plan_change(state, {})));
  const ring::Arc arc = read_new(state);
  const ArcLists lists(state);
  const std::vector<NodeId> old_list = lists.lists(arc, 3).old_list;
  const Epoch epoch = state.changed_at[arc];
  CHECK(arcs_to_finish(state, lists, {{old_list[0], epoch}, {old_list[1], epoch}}).empty());
  CHECK(arcs_to_finish(state, lists,
                       {{old_list[0], epoch}, {old_list[1], epoch}, {old_list[2], epoch}})
            .size() == 1);
}

TEST_CASE("a lost node is not waited for") {
  State state = joining(3);
  const ring::Arc arc = read_new(state);
  const std::vector<NodeId> old_list = ArcLists(state).lists(arc, 3).old_list;
  const Epoch epoch = state.changed_at[arc];
  done(state, ForgetLost{{old_list[1]}, true});
  const ArcLists lists(state);
  CHECK_FALSE(words_needed(state, lists).contains(old_list[1]));
  CHECK(arcs_to_finish(state, lists, {{old_list[0], epoch}}) == std::vector<ring::Arc>{arc});
}

TEST_CASE("a change is rolled back once if its joiner is lost, and not for a lost old node") {
  State old_lost = joining(3);
  done(old_lost, ForgetLost{{NodeId(1)}, false});
  CHECK_FALSE(should_roll_back(old_lost));
  State state = joining(3);
  CHECK_FALSE(should_roll_back(state));
  done(state, ForgetLost{{newcomer(state)}, false});
  CHECK(should_roll_back(state));
  done(state, Abort{state.change->id});
  CHECK_FALSE(should_roll_back(state));
}

}  // namespace
}  // namespace ouro::cluster::steward_plan_test
