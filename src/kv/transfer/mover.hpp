// A node's own part in a change of topology: fetch the arcs that come to it, let go of those that
// left.
//
// All of it follows from the cluster's state, so it may be cut off at any step: an arc in
// write_both whose new list names this node is pulled from the old owners, and the log is told once
// this copy covers theirs; an arc that no list gives to this node any more is handed over and
// dropped. (Rules R12, R13 and R15 of the replication model; docs/internals/topology.md.)
#pragma once

#include "cluster/liveness.hpp"
#include "cluster/replicated_metadata.hpp"
#include "cluster/state/arc_lists.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "kv/transfer/drop_queue.hpp"
#include "kv/transfer/old_owners.hpp"
#include "kv/transfer/seeder.hpp"
#include "kv/transfer/transfer_homes.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

/// An arc on its way to this node, for people.
struct Transfer {
  ring::Arc arc = 0;
  Epoch session = 0;
  std::vector<NodeId> sources;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  Instant since{};
  std::string problem;  ///< Whom it waits for or does without, and why; empty: all is well.
  double fraction = 0;  ///< How much of the arc this node has received, from 0 to 1.
};

/// For use on the control loop; works on the arcs' home loops. Borrows its parts. Call wake() when
/// the state changes.
class Mover final : public Worker {
 public:
  struct Parts {
    cluster::ReplicatedMetadata& metadata;
    const cluster::Liveness& liveness;
    Loop& control;
    NodeId self;
    TransferHomes& homes;  ///< As seen from the control loop.
    engine::Db& db;
    RebuildGate& gate;
    /// Whether this node has built all indexes for these tokens.
    std::function<Task<bool>(TokenRange)> is_indexed;
    SeederOptions seeding;
  };
  explicit Mover(Parts parts);

  Task<void> close() override;

  /// The arcs that this node fetches or seeds now.
  std::vector<Transfer> transfers() const;

 private:
  /// By family: the old owners whose fence clock this node's copy covers. That lasts, whatever
  /// becomes of them.
  using Told = std::map<unsigned, std::set<NodeId>>;

  /// The replication groups of an arc are fetched one after the other.
  struct Fetch : Transfer {
    std::map<unsigned, std::shared_ptr<PullProgress>> families;
    Status attempt;  ///< The result of the last one that has ended.
    std::uint64_t received_by_then = 0;

    std::uint64_t received() const;  ///< In bytes.
  };

  Task<WorkerStep> step() override;
  void begin_fetches();
  bool is_my_turn(const std::vector<NodeId>& waited_for, const cluster::ArcLists& lists,
                  ring::Arc arc, Epoch session);
  bool awaits_regional_source(const cluster::State& state, const cluster::ArcLists& lists,
                              ring::Arc arc) const;
  Task<void> fetch(ring::Arc arc, Epoch change, Epoch session);
  Task<Status> fetch_all(ring::Arc arc, Epoch session, Told& told);
  Task<Status> fetch_one(ArcId arc, Epoch session, OldOwners::Arc from, std::set<NodeId>& told);
  Task<Status> pull(ArcId arc, NodeId source, Epoch session, bool& source_failed);
  Task<void> tell(ring::Arc arc, Epoch change, Epoch session);
  Task<void> drop_left();
  Task<void> let_go(std::shared_ptr<const cluster::View> view, ArcId arc);
  bool may_tell_later(NodeId source, const Error& why);
  Task<Status> drop_due(std::vector<ArcId> held);
  bool will_hand_over_more(const std::vector<ArcId>& held) const;

  Parts parts_;
  Seeder seeder_;
  std::map<ring::Arc, Fetch> under_way_;
  DropQueue handed_over_;
  /// Sessions of arcs that another witness sees to, and since when.
  std::map<ring::Arc, std::pair<Epoch, Instant>> left_to_others_;
  std::map<NodeId, Instant> silent_;    ///< Sources that look alive and do not answer: since when.
  std::map<ArcId, Instant> not_taken_;  ///< Left arcs that no owner took: when to ask again.
  std::size_t extra_fetches_ = 0;       ///< How many more than usual may run at once.
  std::pair<std::uint32_t, unsigned> followed_;  ///< Arcs, and the family that parted last.
  Status released_;                              ///< Why a left arc is still here.
  bool dropping_ = false;
};

}  // namespace ouro::kv
