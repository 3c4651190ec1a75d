// Turns the faults of single nodes into advice, so that a fault that several nodes have, or
// report, is stated once. Pure.
#pragma once

#include "api/monitoring/overview/advice.hpp"

#include <vector>

namespace ouro::api {

/// In the order in which the faults first occur among the nodes.
std::vector<Advice> node_advice(const Situation& situation);

}  // namespace ouro::api
