// Which replicas together know all keys?
#pragma once

#include "base/node_id.hpp"
#include "kv/model/targets.hpp"

#include <cstddef>
#include <set>
#include <span>
#include <vector>

namespace ouro::kv {

/// Chooses the replicas to ask, arc by arc, so that few nodes are asked in all: who was chosen for
/// an arc is chosen for the next one too, if it holds that. Pure; for one request.
class Coverage {
 public:
  explicit Coverage(NodeId self) : chosen_{self} {}

  /// `needed` of `replicas`, reachable ones first; empty if there are not so many besides those
  /// that failed().
  std::vector<NodeId> choose(std::span<const NodeId> replicas, std::size_t needed,
                             const Reachable& reachable);

  /// How many of them have not failed.
  std::size_t left(std::span<const NodeId> replicas) const;

  /// Is not chosen any more.
  void failed(NodeId node) { failed_.insert(node); }

 private:
  std::size_t rank(NodeId node) const;

  std::vector<NodeId> chosen_;  // in the order in which they were chosen first
  std::set<NodeId> failed_;
};

}  // namespace ouro::kv
