// Who should own the arcs once everything staged is done.
#pragma once

#include "cluster/state/layouts.hpp"
#include "cluster/state/state.hpp"
#include "ring/planner.hpp"

#include <cstdint>
#include <vector>

namespace ouro::cluster {

struct NextOwners {
  std::vector<NodeId> owners;  ///< Of every arc, in what is then the first region.
  ring::Binding binding = ring::Binding::none;
  OtherOwners others = {};
};

/// The owners for the seats that will be, close to those there are. `arc_bytes`: what an arc weighs
/// in one replica, or empty. A replacement takes exactly its predecessor's arcs before anything is
/// balanced. Each region is planned by itself, and one whose seats stay is left alone unless
/// nothing is staged. Error invalid_argument if the seats fit no ring.
Result<NextOwners> next_owners(const State& state, const std::vector<std::uint64_t>& arc_bytes);

}  // namespace ouro::cluster
