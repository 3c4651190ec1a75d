#include "node/upkeep/restart_policy.hpp"

#include "cluster/state/quorum.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <string_view>

namespace ouro::node {
namespace {

/// Whether a majority of `group` is healthy, and at least `least` of it.
bool has_healthy_quorum(std::span<const NodeId> group, const Survivors& survivors,
                        std::size_t least = 0) {
  const auto healthy = static_cast<std::size_t>(
      std::ranges::count_if(group, [&](NodeId node) { return survivors.healthy.contains(node); }));
  return group.empty() || healthy >= std::max(least, cluster::majority_of(group.size()));
}

// A failed node takes no writes, so a write quorum beyond a majority does not keep it up.
bool arcs_need(NodeId self, const cluster::View& view, std::string_view bucket,
               const Survivors& survivors) {
  const bool global = view.bucket(bucket).scope == cluster::Scope::global;
  const cluster::Scope scope = global ? cluster::Scope::global : cluster::Scope::local;
  const cluster::RegionId origin = view.region_of(self);
  const std::array<cluster::QuorumRequest, 2> requests{
      {{cluster::Access::read, {}, {}, scope, origin},
       {cluster::Access::write, cluster::quorum_majority, 0U, scope, origin}}};
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    const cluster::ArcPlacement placement = cluster::placement_of(view, bucket, arc);
    if (!placement.replicas.contains(self)) continue;
    for (const cluster::QuorumRequest& request : requests) {
      const cluster::Quorums quorums = cluster::resolve_quorums(view, placement, request);
      for (const cluster::QuorumList& list : quorums.lists)
        if (!has_healthy_quorum(list.replicas, survivors, list.votes)) return true;
    }
  }
  return false;
}

bool shard_needs(NodeId self, const cluster::ShardPlacement& shard, const Survivors& survivors) {
  return std::ranges::binary_search(shard.replicas, self) &&
         !(has_healthy_quorum(shard.voters, survivors) &&
           has_healthy_quorum(shard.wanted, survivors));
}

RestartVerdict stay_up(const std::string& reason) {
  return {false, "the node stays up because " + reason +
                     ": check the disk and restart the node; if the disk is broken, use `ouro "
                     "cluster replace`"};
}

}  // namespace

std::string data_that_needs(NodeId self, const cluster::View& view, const Survivors& survivors) {
  if (survivors.voters.empty() || !has_healthy_quorum(survivors.voters, survivors) ||
      !has_healthy_quorum(survivors.outgoing_voters, survivors))
    return "the cluster metadata";
  for (const auto& [name, bucket] : view.parts().strong)
    for (const cluster::ShardPlacement& shard : bucket.shards)
      if (shard_needs(self, shard, survivors)) return "bucket " + name;
  for (const std::string_view bucket : cluster::quorum_classes(view))
    if (arcs_need(self, view, bucket, survivors))
      return bucket.empty() ? "buckets with the default properties"
                            : "bucket " + std::string(bucket);
  return {};
}

RestartPolicy::RestartPolicy(Instant started, bool restarted)
    : probation_end_(restarted ? started + probation_time : started) {}

RestartVerdict RestartPolicy::look(const std::string& needed_for, bool recorded, Instant now) {
  if (!failed_at_) failed_at_ = now;
  if (*failed_at_ < probation_end_)
    return stay_up("the error came within an hour of a restart after a disk error or a crash");
  if (!recorded) return stay_up("its disk cannot record a restart");
  if (!needed_for.empty()) {
    dispensable_since_.reset();
    return stay_up("the other nodes have no quorum for " + needed_for);
  }
  if (!dispensable_since_) dispensable_since_ = now;
  return {now - *dispensable_since_ >= confirmation_time,
          "the node exits within seconds, so that its supervisor restarts it; check the disk"};
}

}  // namespace ouro::node
