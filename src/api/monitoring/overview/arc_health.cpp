#include "api/monitoring/overview/arc_health.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ouro::api {
namespace {

enum class Health { full, quorum, unavailable };

Health health_of(std::span<const NodeId> list, const std::set<NodeId>& down) {
  const auto gone = static_cast<std::size_t>(
      std::ranges::count_if(list, [&down](NodeId node) { return down.contains(node); }));
  if (gone == 0) return Health::full;
  return list.size() - gone > list.size() / 2 ? Health::quorum : Health::unavailable;
}

/// Each arc counts by its worst list in any of the families.
ArcHealth health_of_families(const cluster::View& view, const std::vector<unsigned>& families,
                             const std::function<bool(NodeId)>& up) {
  std::set<NodeId> down;
  for (const cluster::Node& node : view.nodes())
    if (!up(node.id)) down.insert(node.id);

  ArcHealth health;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    Health worst = Health::full;
    for (const unsigned family : families) {
      const cluster::Replicas replicas = view.replicas(arc, family);
      worst = std::max({worst, health_of(replicas.writes, down), health_of(replicas.joint, down)});
    }
    ++health.total;
    ++(worst == Health::full     ? health.full
       : worst == Health::quorum ? health.quorum
                                 : health.unavailable);
  }
  return health;
}

/// The family with the default replica count in `region` alone. Nothing if the region has no owners
/// before the running change, or after it.
std::optional<unsigned> default_family_in(const cluster::View& view, cluster::RegionId region) {
  if (region == view.first_region()) return view.defaults().family();
  const std::string base = ".ouro-health";
  const std::string bucket = view.internal_bucket(base, region);
  return bucket != base ? std::optional(view.bucket(bucket).family()) : std::nullopt;
}

}  // namespace

ArcHealth arc_health(const cluster::View& view, unsigned n, const std::function<bool(NodeId)>& up) {
  std::vector<unsigned> families;
  for (const cluster::RegionId region : view.regions()) {
    const std::optional<unsigned> family = default_family_in(view, region);
    const bool is_reachable = std::ranges::any_of(view.nodes(), [&](const cluster::Node& node) {
      return view.region_of(node.id) == region && up(node.id);
    });
    if (view.has_regions() && family && is_reachable) families.push_back(*family);
  }
  if (families.empty()) families.push_back(n);
  return health_of_families(view, families, up);
}

ArcHealth region_arc_health(const cluster::View& view, cluster::RegionId region,
                            const std::function<bool(NodeId)>& up) {
  const std::optional<unsigned> family = default_family_in(view, region);
  return family ? health_of_families(view, {*family}, up) : ArcHealth();
}

}  // namespace ouro::api
