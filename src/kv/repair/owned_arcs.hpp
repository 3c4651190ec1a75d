// The arcs of one home loop that this node owns, with their other owners and what is known of them.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/replica/ledger.hpp"

#include <map>
#include <memory>
#include <vector>

namespace ouro::kv {

struct OwnedArc {
  std::vector<NodeId> readers;  ///< The other owners whose copies are complete.
  std::vector<NodeId> others;   ///< Those and future owners: all that may ask for missing writes.
  /// With regions: the readers in this node's region, in order and including this node.
  std::vector<NodeId> region;
  ArcLedger ledger;
};

/// For use on the home loop only. A change of the ring removes arcs, so look an arc up again after
/// each suspension.
class OwnedArcs {
 public:
  OwnedArcs(const HomeState& home, NodeId self) : home_(home), self_(self) {}

  /// Applies the ring of `view`. Returns false if it is the current view already.
  bool follow(std::shared_ptr<const cluster::View> view);
  /// Null before the first follow().
  const std::shared_ptr<const cluster::View>& view() const { return view_; }

  /// Null if the node does not own the arc.
  OwnedArc* find(ArcId arc);
  std::map<ArcId, OwnedArc>& all() { return arcs_; }
  const std::map<ArcId, OwnedArc>& all() const { return arcs_; }
  std::vector<ArcId> ids() const;
  /// The arcs of which each other node is a reader.
  const std::map<NodeId, std::vector<ArcId>>& by_peer() const { return by_peer_; }

  /// Whether `node` is in another region than this node.
  bool is_remote(NodeId node) const { return !view_->same_region(node, self_); }

  /// The stored arcs that wait to be handed over in `view` (kv/transfer/hand_over.hpp). They may
  /// hold writes that no owner has.
  std::vector<ArcId> left(const cluster::View& view) const;

 private:
  const HomeState& home_;
  NodeId self_;
  std::shared_ptr<const cluster::View> view_;
  std::map<ArcId, OwnedArc> arcs_;
  std::map<NodeId, std::vector<ArcId>> by_peer_;
};

}  // namespace ouro::kv
