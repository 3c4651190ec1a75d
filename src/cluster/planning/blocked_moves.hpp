// Which parts of the running change cannot proceed while some nodes are down (P10). Pure.
#pragma once

#include "cluster/planning/steward_plan.hpp"

#include <set>
#include <string>

namespace ouro::cluster {

/// What waits for old owners or voters that are down. Receivers are not considered.
struct Blockage {
  std::set<NodeId> nodes{};  ///< Empty: nothing waits.
  ArcBitmap arcs{};
  std::set<unsigned> families{};   ///< For whose sake the arcs wait.
  std::set<std::string> strong{};  ///< Buckets with a shard that must move and lacks its majority.
  bool rebuilds_others = false;    ///< Another arc can move off a node that is down or lost.
};

/// Predicts what the receivers and the leader will demand. They enforce it themselves, so safety
/// does not depend on this. Borrows the lists and the state, which must have a change.
class BlockedMoves {
 public:
  BlockedMoves(const State& state, const ArcLists& lists, std::set<NodeId> down);

  /// Whether the arc could not finish its move, or one of its receivers is down.
  bool waits(ring::Arc arc);
  Blockage all();

 private:
  /// The old owners that are down, if the family's move needs one of them.
  std::set<NodeId> awaited(ring::Arc arc, unsigned family);
  [[nodiscard]] bool has_sources(ring::Arc arc, unsigned family) const;
  [[nodiscard]] bool has_witnesses(ring::Arc arc, unsigned family) const;
  void add_shards(Blockage& blockage) const;
  [[nodiscard]] bool is_up(NodeId node) const;

  const State& state_;
  const ArcLists& lists_;
  std::set<NodeId> down_;  // without lost members
  std::set<RegionId> unreachable_;
  ConfirmationRule confirmations_;
};

/// Whether one replica that is down keeps the autopilot from moving the bucket's arcs or shards.
bool needs_every_replica(const State& state, const BucketProperties& bucket);

}  // namespace ouro::cluster
