// Predicts from which node each new replica of an arc is copied.
#pragma once

#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/arc_lists.hpp"

#include <set>
#include <vector>

namespace ouro::cluster {

/// One copy for each node that is only in the new list of `pair`. `after` is the change's target.
std::vector<ReplicaCopy> likely_copies(const State& state, const Table& after, const ListPair& pair,
                                       const std::set<NodeId>& silent);

/// False if the arc has old owners that are not lost, and none of them reported its sizes.
bool is_measured(const State& state, const ListPair& pair, const PlanKnowledge& knowledge);

}  // namespace ouro::cluster
