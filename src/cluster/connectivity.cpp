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

bool is_cut_off(const View& view, NodeId self, const std::set<NodeId>& relayed) {
  std::size_t peers = 0, cut = 0;
  for (const Node& node : view.nodes()) {
    if (node.id == self || !view.is_in_ring(node) || !view.same_region(node.id, self)) continue;
    ++peers;
    cut += relayed.count(node.id);
  }
  return cut > 1 && 2 * cut > peers;
}

}  // namespace ouro::cluster
