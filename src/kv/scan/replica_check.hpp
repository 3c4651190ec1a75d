// May this node speak for the arcs that it is asked about?
#pragma once

#include "cluster/state/view.hpp"

#include <cstdint>
#include <span>

namespace ouro::kv {

/// Arcs as somebody who asks at `epoch` sees them.
struct AskedArcs {
  Epoch epoch = 0;
  std::uint32_t arc_count = 0;  ///< Of the ring that `arcs` belong to.
  std::uint32_t n = 0;
  std::span<const ring::Arc> arcs;
  bool global = false;  ///< As in PageOrder.
};

/// Error stale_epoch unless `self` is a replica of all of them at that epoch and since. Asked
/// before reading, and after it too: what was removed from a node meanwhile must not look like
/// absence.
Status check_replica(const cluster::View& view, const AskedArcs& asked, NodeId self);

}  // namespace ouro::kv
