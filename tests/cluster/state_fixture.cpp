#include "tests/cluster/state_fixture.hpp"

#include "cluster/state/arc_lists.hpp"

namespace ouro::cluster::testing {

void cover(State& state, ring::Arc arc) {
  while (state.change && state.change->arcs[arc].phase == ArcPhase::write_both) {
    const std::vector<NodeId> waiting = uncovered(state, ArcLists(state), arc);
    if (waiting.empty()) return;  // the change must be aborted
    done(state,
         Covered{state.change->id, state.change->arcs[arc].session, arc, waiting.front(), 9});
  }
}

void carry_on(State& state) {
  if (const auto arcs = in_phase(state, ArcPhase::before); !arcs.empty())
    done(state, StartArcs{state.change->id, arcs});
  for (const ring::Arc arc : in_phase(state, ArcPhase::write_both)) cover(state, arc);
  if (const auto arcs = in_phase(state, ArcPhase::read_new); !arcs.empty())
    done(state, FinishArcs{state.change->id, arcs});
}

void carry_through(State& state) {
  for (int round = 0; round < 5 && state.change; ++round) carry_on(state);
  REQUIRE_FALSE(state.change.has_value());
}

}  // namespace ouro::cluster::testing
