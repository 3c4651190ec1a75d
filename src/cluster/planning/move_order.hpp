// The order in which a topology change moves arcs.
#pragma once

#include <cstdint>

namespace ouro::cluster {

/// The arc at `position` in that order; `arc_count` is a power of two. Each event loop has a
/// contiguous range of arcs and its own throttle, so the bits are reversed: arcs that move at the
/// same time are then far apart, and use different loops.
constexpr std::uint32_t arc_in_move_order(std::uint32_t position, std::uint32_t arc_count) {
  std::uint32_t arc = 0;
  for (; arc_count > 1; arc_count /= 2, position /= 2) arc = 2 * arc + position % 2;
  return arc;
}

}  // namespace ouro::cluster
