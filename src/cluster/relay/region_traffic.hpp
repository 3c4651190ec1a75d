// What a node reports about its links to other regions.
#pragma once

#include "cluster/state/regions.hpp"
#include "runtime/clock.hpp"

#include <cstdint>

namespace ouro::cluster {

/// Between this node and all members of one other region, since the process started.
struct RegionTraffic {
  RegionId region{};
  std::uint64_t bytes_sent = 0;  ///< After compression.
  std::uint64_t bytes_received = 0;
  /// The lowest median to a member that is alive. Zero if none is, or before the first probe.
  Duration round_trip{};
};

}  // namespace ouro::cluster
