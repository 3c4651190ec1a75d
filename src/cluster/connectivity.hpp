// How much of its region a node reaches.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/view.hpp"
#include "runtime/peers.hpp"

#include <cstddef>
#include <set>

namespace ouro::cluster {

/// Counts the members of the node's region that hold data, including the node itself if it does.
struct Connectivity {
  std::size_t reached = 0;
  std::size_t members = 0;

  /// Exactly half is enough: then no other part of the region is larger, so clients would gain
  /// nothing by leaving this node.
  bool has_quorum() const { return 2 * reached >= members; }
};

Connectivity connectivity(const View& view, NodeId self, const Peers& peers);

/// Whether `relayed` has several, and more than half, of the other members of the node's region
/// that hold data.
bool is_cut_off(const View& view, NodeId self, const std::set<NodeId>& relayed);

}  // namespace ouro::cluster
