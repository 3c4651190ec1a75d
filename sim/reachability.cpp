#include "sim/reachability.hpp"

#include <algorithm>
#include <cstddef>

namespace ouro::sim {
namespace {

template <class Predicate>
bool holds_for_majority(std::span<const NodeId> nodes, Predicate predicate) {
  return 2 * static_cast<std::size_t>(std::ranges::count_if(nodes, predicate)) > nodes.size();
}

}  // namespace

Reachability::Reachability(const Network& network, std::vector<NodeId> running)
    : running_(std::move(running)) {
  for (const NodeId a : running_)
    for (const NodeId b : running_)
      if (a == b || (network.connects(a, b) && network.connects(b, a))) links_.emplace(a, b);
}

bool Reachability::reaches(NodeId from, NodeId to) const {
  return std::ranges::any_of(running_,
                             [&](NodeId via) { return linked(from, via) && linked(via, to); });
}

bool Reachability::reaches_majority(NodeId from, std::span<const NodeId> replicas) const {
  return holds_for_majority(replicas, [&](NodeId replica) { return reaches(from, replica); });
}

bool Reachability::reaches_quorum(NodeId from, std::span<const NodeId> replicas) const {
  return reaches_majority(from, replicas) && std::ranges::all_of(replicas, [&](NodeId replica) {
           return !reaches(from, replica) || reaches_majority(replica, replicas);
         });
}

bool Reachability::reaches_leaders(NodeId from,
                                   const std::vector<std::vector<NodeId>>& groups) const {
  std::set<NodeId> parties{from};
  for (const std::vector<NodeId>& voters : groups) {
    bool has_leader = false;
    for (const NodeId candidate : voters) {
      if (!holds_for_majority(voters, [&](NodeId voter) { return linked(candidate, voter); }))
        continue;
      has_leader = true;
      parties.insert(candidate);
    }
    if (!has_leader) return false;
  }
  for (const NodeId a : parties)
    for (const NodeId b : parties)
      if (!reaches(a, b)) return false;
  return true;
}

}  // namespace ouro::sim
