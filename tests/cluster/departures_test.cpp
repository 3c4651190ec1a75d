#include "cluster/departures.hpp"

#include "cluster/state/state_view.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::departures_test {
namespace {

using namespace testing;

using Nodes = std::vector<NodeId>;

State leaving(NodeId node) {
  State state = founded(4);
  done(state, StageLeave{node});
  done(state, plan(state));
  return state;
}

TEST_CASE("who leaves does so once all others have their data, and not before") {
  constexpr NodeId n4{4};
  State state = leaving(n4);
  CHECK(leaving_now(state).empty());
  CHECK(view_of(state).stays(n4));
  done(state, StartArcs{state.change->id, in_phase(state, ArcPhase::before)});
  for (const ring::Arc arc : in_phase(state, ArcPhase::write_both)) cover(state, arc);
  CHECK(leaving_now(state) == Nodes{n4});
  CHECK_FALSE(view_of(state).stays(n4));
  CHECK(view_of(state).stays(NodeId(1)));

  done(state, Abort{state.change->id});
  CHECK(leaving_now(state).empty());
}

TEST_CASE("who waits to be let in stays only once a change takes it in") {
  State state = founded(3);
  done(state, join(500, "new"));
  CHECK_FALSE(view_of(state).stays(NodeId(4)));
  done(state, plan(state));
  CHECK(view_of(state).stays(NodeId(4)));
}

TEST_CASE("an acknowledged write is on as few nodes as the weakest bucket asks for") {
  State state = founded(4);
  CHECK(fewest_holders(state, ArcLists(state)) == 2);
  BucketProperties properties;
  properties.w = 1;
  done(state, SetBucket{"b", properties});
  CHECK(fewest_holders(state, ArcLists(state)) == 1);
}

}  // namespace
}  // namespace ouro::cluster::departures_test
