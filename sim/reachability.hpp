// Which requests must succeed, computed from the injected faults and not from the nodes' opinions.
#pragma once

#include "sim/network.hpp"

#include <set>
#include <span>
#include <utility>
#include <vector>

namespace ouro::sim {

/// A snapshot of the links between running nodes. A link counts only if each end can dial the
/// other.
class Reachability {
 public:
  Reachability(const Network& network, std::vector<NodeId> running);

  /// Directly or through one other node. A running node reaches itself.
  bool reaches(NodeId from, NodeId to) const;
  /// Whether `from` reaches a majority of a key's replicas, and so does each of those, since any of
  /// them may coordinate a write.
  bool reaches_quorum(NodeId from, std::span<const NodeId> replicas) const;
  /// Whether each Raft group, given by its voters, can elect a leader, and `from` and these leaders
  /// reach each other for any outcome. A leader needs direct links to a majority.
  bool reaches_leaders(NodeId from, const std::vector<std::vector<NodeId>>& groups) const;

 private:
  bool linked(NodeId a, NodeId b) const { return links_.contains({a, b}); }
  bool reaches_majority(NodeId from, std::span<const NodeId> replicas) const;

  std::vector<NodeId> running_;
  std::set<std::pair<NodeId, NodeId>> links_;
};

}  // namespace ouro::sim
