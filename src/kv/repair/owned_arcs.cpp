#include "kv/repair/owned_arcs.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::kv {
namespace {

void add_other_nodes(std::vector<NodeId>& nodes, std::span<const NodeId> more, NodeId self) {
  for (const NodeId node : more)
    if (node != self && std::ranges::find(nodes, node) == nodes.end()) nodes.push_back(node);
}

}  // namespace

bool OwnedArcs::follow(std::shared_ptr<const cluster::View> view) {
  if (view == view_) return false;
  view_ = std::move(view);
  by_peer_.clear();
  std::map<ArcId, OwnedArc> before = std::exchange(arcs_, {});
  const std::vector<unsigned> families = view_->families();
  const std::uint32_t arc_count = view_->ring().arc_count();
  for (ring::Arc arc = 0; arc < arc_count; ++arc) {
    for (const unsigned n : families) {
      const ArcId id{arc, n, arc_count};
      if (!home_.at_home(id)) continue;
      const cluster::Replicas replicas = view_->replicas(arc, n);
      // A node that does not count for reads yet is still receiving the arc from the mover.
      if (std::ranges::find(replicas.reads, self_) == replicas.reads.end()) continue;
      OwnedArc& owned = arcs_[id];
      add_other_nodes(owned.readers, replicas.reads, self_);
      owned.others = owned.readers;
      add_other_nodes(owned.others, replicas.writes, self_);
      add_other_nodes(owned.others, replicas.joint, self_);
      for (const NodeId reader : owned.readers) by_peer_[reader].push_back(id);
      if (view_->has_regions()) {
        const std::span<const NodeId> own = view_->serving(replicas.reads, view_->region_of(self_));
        owned.region.assign(own.begin(), own.end());
      }
      owned.ledger = std::move(before[id].ledger);
      owned.ledger.keep(owned.readers);
    }
  }
  return true;
}

OwnedArc* OwnedArcs::find(ArcId arc) {
  const auto at = arcs_.find(arc);
  return at == arcs_.end() ? nullptr : &at->second;
}

std::vector<ArcId> OwnedArcs::ids() const {
  std::vector<ArcId> ids;
  ids.reserve(arcs_.size());
  for (const auto& [id, owned] : arcs_) ids.push_back(id);
  return ids;
}

std::vector<ArcId> OwnedArcs::left(const cluster::View& view) const {
  std::vector<ArcId> arcs;
  for (const ArcId stored : home_.stored_arcs()) {
    // An arc that is not split yet is reported as its first part, which has the same replicas.
    const ring::Arc arc = view.arc_of(ring::first_token(stored.arc, stored.arc_count()));
    // Such an arc waits in the DropQueue, and must not hold up a hint sync for the whole change.
    if (view.target() && home_.arcs.find(stored)->second.handed_over == view.changed_at(arc))
      continue;
    if (!home_.dropping(stored) && !view.replicas(arc, stored.n).contains(self_))
      arcs.emplace_back(arc, stored.n, view.ring().arc_count());
  }
  return arcs;
}

}  // namespace ouro::kv
