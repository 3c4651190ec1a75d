#include "cluster/full_disks.hpp"

#include "base/quorum_counts.hpp"

#include <algorithm>
#include <cstddef>
#include <set>
#include <span>

namespace ouro::cluster {

bool stays_ready_when_full(const View& view, const LivenessView& liveness, NodeId self) {
  std::set<NodeId> writable;
  bool another_is_full = false;
  for (const MemberLiveness& member : liveness.members) {
    if ((member.health & swim::health_disk_full) != 0)
      another_is_full = true;
    else if (member.state != swim::State::dead && view.same_region(member.id, self))
      writable.insert(member.id);
  }
  if (!another_is_full) return false;
  // The defaults, as they would apply in this region alone.
  const RegionId region = view.region_of(self);
  const BucketProperties& bucket = view.bucket(view.internal_bucket(".ouro-health", region));
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    const std::span<const NodeId> replicas =
        view.serving(view.replicas(arc, bucket.family()).writes, region);
    if (std::ranges::count(replicas, self) == 0) continue;
    const auto primaries = static_cast<std::size_t>(
        std::ranges::count_if(replicas, [&](NodeId node) { return writable.contains(node); }));
    const auto holders = static_cast<std::size_t>(std::ranges::count_if(
        writable, [&](NodeId node) { return view.is_assigned(node, arc, bucket.family()); }));
    // No fallback node coordinates for replicas that are up and full.
    if (primaries < std::max<std::size_t>(1, primary_votes(bucket.pw, replicas.size())) ||
        (bucket.sloppy ? holders : primaries) < votes(bucket.w, replicas.size()))
      return true;
  }
  return false;
}

}  // namespace ouro::cluster
