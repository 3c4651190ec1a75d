// A node that leaves an arc may have one of the two copies of a write, and the other may be a hint
// on the node that takes its place. So a third one must have it before the first goes.
#include "cluster/state/arc_lists.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <algorithm>
#include <vector>

namespace ouro::cluster::witnesses_test {
namespace {

using namespace testing;

/// A fourth node takes the place of another in the arc.
struct Moving {
  explicit Moving(const BucketProperties& defaults = {}) {
    Founding beginning = founding(3);
    beginning.defaults = defaults;
    state = *found(beginning);
    done(state, join(9, "n4"));
    done(state, StageLeave{NodeId(3)});
    done(state, plan(state));
    const ArcLists lists(state);
    while (lists.arrivals(arc, defaults.n) != std::vector{newcomer} ||
           lists.outgoing(arc, defaults.n).size() != 1)
      REQUIRE(++arc < state.arc_count());
    for (const NodeId node : lists.lists(arc, defaults.n).new_list)
      if (node != newcomer) stay.push_back(node);
    std::ranges::sort(stay);
    done(state, StartArcs{state.change->id, {arc}});
  }

  void covered_by(NodeId node) {
    const ArcMove& move = state.change->arcs[arc];
    done(state, Covered{state.change->id, move.session, arc, node, 1});
  }
  ArcPhase phase() const { return state.change->arcs[arc].phase; }
  std::vector<NodeId> missing() const { return uncovered(state, ArcLists(state), arc); }

  static constexpr NodeId newcomer{4};
  State state;
  ring::Arc arc = 0;
  std::vector<NodeId> stay;
};

TEST_CASE("an owner lets go only when as many nodes have its data as acknowledged it") {
  Moving moving;
  REQUIRE(moving.stay.size() == 2);
  moving.covered_by(moving.newcomer);
  CHECK(moving.phase() == ArcPhase::write_both);
  CHECK(moving.missing() == moving.stay);
  // Either will do: the other may be dead, and holds up nothing.
  moving.covered_by(moving.stay[1]);
  CHECK(moving.phase() == ArcPhase::read_new);
}

TEST_CASE("where one copy is acknowledged the newcomer's is enough") {
  BucketProperties careless;
  careless.w = 1;
  Moving moving(careless);
  moving.covered_by(moving.newcomer);
  CHECK(moving.phase() == ArcPhase::read_new);
}

TEST_CASE("who was given up is no witness, and not waited for") {
  BucketProperties two;
  two.n = 2;
  Moving moving(two);
  done(moving.state, ForgetLost{moving.stay, true});
  moving.covered_by(moving.newcomer);
  CHECK(moving.phase() == ArcPhase::read_new);
}

TEST_CASE("nobody is asked for a second copy where nobody leaves") {
  State state = founded(2);
  done(state, join(9, "n3"));
  done(state, plan(state));
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc)
    CHECK(ArcLists(state).witnesses(arc, 3).empty());
}

}  // namespace
}  // namespace ouro::cluster::witnesses_test
