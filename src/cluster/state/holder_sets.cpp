#include "cluster/state/holder_sets.hpp"

#include "base/quorum_counts.hpp"
#include "cluster/state/quorum.hpp"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::cluster {
namespace {

/// Calls `visit(arc, family)`. `replica` is as in arcs_by_holder().
template <class Visit>
void for_each_group(const View& view, const ArcBitmap& arcs, NodeId replica, const Visit& visit) {
  for (const unsigned family : view.eventual_families())
    for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc)
      if (arcs.contains(arc) &&
          (replica == NodeId{} || view.replicas(arc, family).contains(replica)))
        visit(arc, family);
}

bool includes_write_quorum(const View& view, ring::Arc arc, const BucketProperties& bucket,
                           std::span<const NodeId> list, const std::set<NodeId>& silent) {
  return std::ranges::any_of(view.by_region(list), [&](std::span<const NodeId> part) {
    const auto count = std::ranges::count_if(silent, [&](NodeId node) {
      return view.same_region(node, part.front()) && view.is_holder(node, arc, bucket.family());
    });
    return static_cast<std::size_t>(count) >= votes(bucket.w, part.size());
  });
}

}  // namespace

ArcBitmap replicated_arcs(const View& view, NodeId node) {
  ArcBitmap arcs;
  for_each_group(view, ArcBitmap::full(view.ring().arc_count()), node,
                 [&](ring::Arc arc, unsigned /*family*/) { arcs.insert(arc); });
  return arcs;
}

std::map<NodeId, ArcBitmap> arcs_by_holder(const View& view, const ArcBitmap& arcs,
                                           NodeId replica) {
  std::map<NodeId, ArcBitmap> held;
  for_each_group(view, arcs, replica, [&](ring::Arc arc, unsigned family) {
    for (const NodeId node : view.holders(arc, family)) held[node].insert(arc);
  });
  return held;
}

std::map<NodeId, ArcBitmap> arcs_by_owner(const View& view, const ArcBitmap& arcs, NodeId replica) {
  std::map<NodeId, ArcBitmap> owned;
  for_each_group(view, arcs, replica, [&](ring::Arc arc, unsigned family) {
    for (const NodeId node : view.replicas(arc, family).reads)
      if (!view.node(node)->lost) owned[node].insert(arc);
  });
  return owned;
}

std::size_t most_in_one_arc(const View& view, unsigned family, const std::set<NodeId>& nodes) {
  std::ptrdiff_t most = 0;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc)
    most = std::max(most, std::ranges::count_if(nodes, [&](NodeId node) {
                      return view.is_holder(node, arc, family);
                    }));
  return static_cast<std::size_t>(most);
}

bool may_hide_write(const View& view, NodeId replica, const std::set<NodeId>& silent) {
  if (silent.empty()) return false;
  for (const std::string_view bucket : quorum_classes(view))
    for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
      const ArcPlacement placed = placement_of(view, bucket, arc);
      if (placed.replicas.contains(replica) &&
          includes_write_quorum(view, arc, *placed.bucket, placed.replicas.writes, silent))
        return true;
    }
  return false;
}

bool can_acknowledge_alone(const View& view, std::string_view bucket,
                           const std::set<NodeId>& nodes) {
  for (ring::Arc arc = 0; !nodes.empty() && arc < view.ring().arc_count(); ++arc) {
    const ArcPlacement placed = placement_of(view, bucket, arc);
    const BucketProperties& properties = *placed.bucket;
    for (const std::span<const NodeId> part : view.by_region(placed.replicas.writes)) {
      const auto primaries = static_cast<std::size_t>(
          std::ranges::count_if(part, [&](NodeId node) { return nodes.contains(node); }));
      if (primaries >= primary_votes(properties.pw, part.size()) &&
          (properties.sloppy || primaries >= votes(properties.w, part.size())) &&
          includes_write_quorum(view, arc, properties, part, nodes))
        return true;
    }
  }
  return false;
}

bool can_read_alone(const View& view, std::string_view bucket, const std::set<NodeId>& nodes) {
  const auto is_met = [&nodes](const QuorumList& list) {
    const auto is_among = [&nodes](NodeId node) { return nodes.contains(node); };
    return std::cmp_greater_equal(std::ranges::count_if(list.replicas, is_among), list.votes);
  };
  std::set<RegionId> origins;
  for (const NodeId node : nodes) origins.insert(view.region_of(node));
  for (const RegionId origin : origins)
    for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
      const Quorums quorums =
          resolve_quorums(view, placement_of(view, bucket, arc), {.origin = origin});
      if (std::ranges::all_of(quorums.lists, is_met)) return true;
    }
  return false;
}

bool would_gain_from_fewer_fallbacks(const View& view) {
  if (view.parts().holders.fallback_nodes != FallbackNodes::all) return false;
  const auto is_large = [&view](const RegionReplicas& part) {
    const ring::Ring* const regional = view.ring(part.region);
    return regional != nullptr && regional->members().size() > std::size_t{2} * part.n;
  };
  return std::ranges::any_of(effective_layout(view.defaults(), view.first_region()), is_large);
}

}  // namespace ouro::cluster
