#include "node/upkeep/restart_policy.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <tuple>

namespace ouro::node {
namespace {

/// Whether a majority of `group` is healthy, and at least `least` of it.
bool has_healthy_quorum(std::span<const NodeId> group, const Survivors& survivors,
                        std::size_t least = 0) {
  const auto healthy = static_cast<std::size_t>(
      std::ranges::count_if(group, [&](NodeId node) { return survivors.healthy.contains(node); }));
  return group.empty() || healthy >= std::clamp(least, group.size() / 2 + 1, group.size());
}

/// A family, how many replicas the reads of a bucket in it need (0: a majority), and where.
using ReadNeed = std::tuple<unsigned, unsigned, cluster::Scope>;

ReadNeed read_need(const cluster::BucketProperties& bucket) {
  return {bucket.family(), std::max(bucket.r, bucket.pr), bucket.scope};
}

// A failed node takes no writes, so a write quorum beyond a majority does not keep it up.
bool arcs_need(NodeId self, const cluster::View& view, ReadNeed need, const Survivors& survivors) {
  const auto [family, readers, scope] = need;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    cluster::Replicas replicas = view.replicas(arc, family);
    if (!replicas.contains(self)) continue;
    if (view.has_regions() && scope != cluster::Scope::global)
      replicas = view.serving(replicas, view.region_of(self));
    if (!has_healthy_quorum(replicas.reads, survivors, readers) ||
        !has_healthy_quorum(replicas.writes, survivors) ||
        !has_healthy_quorum(replicas.joint, survivors))
      return true;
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
  std::set<ReadNeed> checked{read_need(view.defaults())};
  if (arcs_need(self, view, read_need(view.defaults()), survivors))
    return "buckets with the default properties";
  for (const auto& [name, bucket] : view.parts().buckets) {
    if (bucket.conflicts == cluster::Conflicts::strong) continue;
    const ReadNeed need = read_need(bucket);
    if (checked.insert(need).second && arcs_need(self, view, need, survivors))
      return "bucket " + name;
  }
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
