#include "kv/scan/coverage.hpp"

#include "base/check.hpp"
#include "kv/model/failure.hpp"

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

std::vector<NodeId> Coverage::choose(std::span<const NodeId> replicas, std::size_t needed) {
  std::vector<NodeId> nodes;
  for (const NodeId node : selector_.order(replicas))
    if (!failed_.contains(node)) nodes.push_back(node);
  if (nodes.size() < needed) return {};
  std::size_t count = needed;
  if (!survey_.is_clear()) {
    const auto others =
        std::ranges::stable_partition(nodes, [this](NodeId node) { return responds(node); });
    const auto incomplete =
        std::ranges::stable_partition(nodes.begin(), others.begin(),
                                      [this](NodeId node) { return !survey_.is_incomplete(node); });
    const std::size_t responding = nodes.size() - others.size();
    const std::size_t complete = responding - incomplete.size();
    count = complete >= needed ? complete : std::max(needed, responding);
  }
  nodes.resize(count);
  for (const NodeId node : nodes) selector_.keep(node);
  return nodes;
}

std::vector<NodeId> Coverage::choose(const ScanQuorums& quorums) {
  std::vector<NodeId> nodes;
  for (const auto& [replicas, needed] : quorums) {
    if (needed == 0) continue;
    std::vector<NodeId> part = choose({replicas.data(), replicas.size()}, needed);
    if (part.empty()) return {};
    part.insert(part.begin(), nodes.begin(), nodes.end());
    nodes = std::move(part);
  }
  return nodes;
}

Completeness Coverage::judge(ring::Arc arc, const ScanQuorums& quorums,
                             const Reachable& is_read) const {
  Completeness worst = Completeness::complete;
  if (survey_.is_clear()) return worst;
  check(view_ != nullptr);
  const auto was_read = [&](NodeId node) { return is_read(node) && !has_failed(node); };
  for (const auto& [replicas, needed] : quorums)
    worst = std::max(
        worst, survey_.judge(*view_, arc, {replicas.data(), replicas.size()}, needed, was_read));
  return worst;
}

std::size_t Coverage::left(std::span<const NodeId> replicas) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(replicas, [this](NodeId node) { return !failed_.contains(node); }));
}

void Coverage::failed(NodeId node, const Error& error) {
  failed(node);
  if (error.code == ErrorCode::busy)
    overload_ = local_failure(
        {ErrorCode::busy, "too many requests are waiting for a replica's disk: try again later"});
  if (error.code == ErrorCode::busy || error.code == ErrorCode::timeout)
    slow_.insert(node);
  else
    slow_.erase(node);
}

void Coverage::timed_out(NodeId node) {
  if (waits_for_slow_) return;
  failed(node);
  slow_.insert(node);
}

void Coverage::responded(NodeId node) {
  if (slow_.erase(node) > 0) failed_.erase(node);
}

bool Coverage::wait_for_slow() {
  if (waits_for_slow_) return false;
  for (const NodeId node : slow_) {
    if (!responds(node)) continue;
    failed_.erase(node);
    waits_for_slow_ = true;
    overload_.reset();
  }
  return waits_for_slow_;
}

}  // namespace ouro::kv
