#include "api/monitoring/overview/arc_health.hpp"

#include <algorithm>
#include <set>
#include <span>

namespace ouro::api {
namespace {

enum class Health { full, quorum, unavailable };

Health health_of(std::span<const NodeId> list, const std::set<NodeId>& down) {
  const auto gone = static_cast<std::size_t>(
      std::ranges::count_if(list, [&down](NodeId node) { return down.contains(node); }));
  if (gone == 0) return Health::full;
  return list.size() - gone > list.size() / 2 ? Health::quorum : Health::unavailable;
}

}  // namespace

ArcHealth arc_health(const cluster::View& view, unsigned n, const std::function<bool(NodeId)>& up) {
  std::set<NodeId> down;
  for (const cluster::Node& node : view.nodes())
    if (!up(node.id)) down.insert(node.id);

  ArcHealth health;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    const cluster::Replicas replicas = view.replicas(arc, n);
    Health worst = health_of(replicas.writes, down);
    if (!replicas.joint.empty()) worst = std::max(worst, health_of(replicas.joint, down));
    ++health.total;
    ++(worst == Health::full     ? health.full
       : worst == Health::quorum ? health.quorum
                                 : health.unavailable);
  }
  return health;
}

}  // namespace ouro::api
