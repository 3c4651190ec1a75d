#include "cluster/connectivity.hpp"

namespace ouro::cluster {

Connectivity connectivity(const View& view, NodeId self, const Peers& peers) {
  Connectivity counts;
  for (const Node& node : view.nodes()) {
    if (!view.is_in_ring(node) || !view.same_region(node.id, self)) continue;
    ++counts.members;
    if (node.id == self || peers.reachable(node.id)) ++counts.reached;
  }
  return counts;
}

}  // namespace ouro::cluster
