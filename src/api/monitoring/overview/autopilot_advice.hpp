// Advice on what would keep the autopilot from healing the next failure. Pure.
#pragma once

#include "api/monitoring/overview/advice.hpp"
#include "cluster/state/state.hpp"

#include <vector>

namespace ouro::api {

/// All of it is information, so the cluster still counts as healthy. Empty if the autopilot is off.
std::vector<Advice> autopilot_advice(const cluster::State& state);

}  // namespace ouro::api
