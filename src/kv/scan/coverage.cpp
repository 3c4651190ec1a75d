#include "kv/scan/coverage.hpp"

#include <algorithm>

namespace ouro::kv {

ScanQuorums scan_quorums(const cluster::View& view, std::span<const NodeId> replicas,
                         const cluster::BucketProperties& bucket, cluster::QuorumRequest request,
                         NodeId self) {
  request.origin = view.region_of(self);
  const cluster::Quorums resolved =
      cluster::resolve_quorums(view, cluster::ArcPlacement::of(replicas, bucket), request);
  ScanQuorums quorums;
  for (const cluster::QuorumList& list : resolved.lists)
    quorums.push_back({NodeList(list.replicas.begin(), list.replicas.end()), list.votes});
  return quorums;
}

std::vector<NodeId> Coverage::choose(std::span<const NodeId> replicas, std::size_t needed,
                                     const Reachable& reachable) {
  std::vector<NodeId> nodes;
  for (const NodeId node : replicas)
    if (!failed_.contains(node)) nodes.push_back(node);
  if (nodes.size() < needed) return {};
  std::ranges::stable_sort(nodes, {}, [this](NodeId node) { return rank(node); });
  if (view_ && view_->has_regions())
    std::ranges::stable_partition(nodes, [this](NodeId node) { return is_near(node); });
  std::ranges::stable_partition(
      nodes, [&](NodeId node) { return node == chosen_.front() || reachable(node); });
  nodes.resize(needed);
  for (const NodeId node : nodes)
    if (rank(node) == chosen_.size()) chosen_.push_back(node);
  return nodes;
}

std::vector<NodeId> Coverage::choose(const ScanQuorums& quorums, const Reachable& reachable) {
  std::vector<NodeId> nodes;
  for (const auto& [replicas, needed] : quorums) {
    if (needed == 0) continue;
    std::vector<NodeId> part = choose({replicas.data(), replicas.size()}, needed, reachable);
    if (part.empty()) return {};
    part.insert(part.begin(), nodes.begin(), nodes.end());
    nodes = std::move(part);
  }
  return nodes;
}

std::size_t Coverage::left(std::span<const NodeId> replicas) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(replicas, [this](NodeId node) { return !failed_.contains(node); }));
}

std::size_t Coverage::rank(NodeId node) const {
  return static_cast<std::size_t>(std::ranges::find(chosen_, node) - chosen_.begin());
}

}  // namespace ouro::kv
