// How owners of an arc come to hold the same without any client's help.
//
// About once a second a node tells every other owner of its arcs the hashes of its clocks: one
// small message for many arcs, whatever is written, and no more when they agree. Where they differ
// the other's clock comes back, which says exactly which writes are missing here. What is still
// missing at the next look is fetched with the machinery that moves arcs (rule R12): by the dot
// log, or as one stream where the log was cut. Writes that all owners have leave the dot log.
// (docs/internals/anti-entropy.md.)
#pragma once

#include "base/lane.hpp"
#include "cluster/administration.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/hints/hint_arrivals.hpp"
#include "kv/repair/agreement.hpp"
#include "kv/repair/compare_wire.hpp"
#include "kv/repair/desk.hpp"
#include "kv/repair/key_notes.hpp"
#include "kv/repair/old_names.hpp"
#include "kv/repair/repair_limits.hpp"
#include "kv/replica/home_store.hpp"
#include "kv/replica/lag.hpp"
#include "kv/replica/ledger.hpp"
#include "kv/replica/log_retention.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <vector>

namespace ouro::kv {

/// For the arcs at home on one loop; for use on that loop only. Borrows its parts.
class AntiEntropy {
 public:
  struct Parts {
    engine::Db& db;
    HomeStore& home;
    TransferReceiver& receiver;
    Lane& lane;  ///< Blocking reads.
    Loop& loop;
    const cluster::Metadata& metadata;
    NodeId self;
    const cluster::Administration* administration = nullptr;  ///< Null: no boots are ever closed.
    RepairLimits limits = {};
    Statistics* statistics = nullptr;        ///< Null: nothing is counted.
    const HintArrivals* arrivals = nullptr;  ///< Null: nobody keeps hints for this node.
  };
  explicit AntiEntropy(Parts parts);
  ~AntiEntropy();

  /// Marks every arc as not caught up with any co-owner. Once, before the node answers reads.
  void begin_catch_up();
  void start();
  /// Waits for what is under way, once the receiver was told to end.
  Task<void> close();

  void pause(bool paused) { paused_ = paused; }
  /// The arc, or all, are compared now; what is missing is fetched at once, without waiting whether
  /// it still comes.
  void hurry(std::optional<ring::Arc> arc);

  /// Completes when `peer` durably has every write that this node has now, or at the deadline; then
  /// it tells what is in the way. Compares for it also while paused.
  Task<Lacking> wait_for_level(NodeId peer, Instant deadline, std::stop_token stop = {});

  /// What is known here of a key besides its object and the hints for it.
  Task<Result<KeyNotes>> notes(NotesOrder order);

  /// What this node has seen of boots that ended, arc by arc. Where keys still have rests, those of
  /// the other owners are fetched too, so that all come to the same.
  Task<Result<Agreement>> agree(DotSet boots);

  /// What the database has left of dropped buckets, whatever the arc.
  Task<Result<OldNames>> old_names(OldNamesOrder order);

  /// Of these arcs alone: what scrub and canary say is not in it.
  RepairStatus status(bool all_arcs) const;

  /// On any thread.
  const Lag& lag() const { return lag_; }
  /// The co-owners with which each arc has not caught up since begin_catch_up(). On any thread.
  const Lag& startup_lag() const { return startup_lag_; }

 private:
  struct Owners {
    std::vector<NodeId> readers;  // whose copies are whole
    std::vector<NodeId> others;   // that may ask for what is missing there
  };

  struct DuePull {
    Instant failed;  // the last time
    ArcId arc;
    NodeId source{};
  };

  Task<void> run();
  bool catching_up() const;
  void look_at_ring();
  void compare_all();
  Task<void> compare(NodeId peer, std::vector<ArcId> arcs);
  Task<bool> compare_some(NodeId peer, std::vector<ArcId> arcs);
  bool reads_there(ArcId arc, NodeId node) const;
  void take(NodeId peer, Instant asked, std::vector<ArcClock> sent, Compared compared);
  void miss(NodeId peer);
  std::vector<ArcId> next_arcs(NodeId peer);
  std::vector<ArcId> left_arcs(const cluster::View& view) const;
  std::vector<ArcClock> clocks_shared_with(NodeId peer) const;
  Lacking lacking(NodeId peer, const std::vector<ArcClock>& had, Instant since) const;
  std::vector<DuePull> due_pulls() const;
  void begin_pulls();
  Task<void> pull(ArcId arc, NodeId source, bool with_rests);
  Task<Result<std::uint64_t>> rests_of(ArcId arc);
  Task<void> close_boots();
  Task<bool> take_closed(const cluster::ClosedBoots& closed);
  Task<void> keep_logs();
  Task<Status> keep_log(ArcId arc);
  Task<Status> trim(ArcId arc, DotSet dots);
  Task<Status> measure(ArcId arc, DotSet dots);
  Task<void> cut_logs();
  Task<Status> date_log(ArcId arc);
  bool unheard(NodeId node, const ArcLedger& ledger) const;
  PeerDifference difference_of(NodeId node, const ArcLedger& ledger) const;
  DotSet present_ones(ArcId arc, const DotSet& mine) const;

  Parts parts_;
  std::unique_ptr<Timer> timer_;
  std::shared_ptr<const cluster::View> view_;  // of which the two below are made
  std::map<ArcId, Owners> owners_;             // of the arcs that this node owns, too
  std::map<NodeId, std::vector<ArcId>> shared_;
  std::map<ArcId, ArcLedger> ledgers_;
  Lag lag_;
  Lag startup_lag_;
  LogRetention retention_;
  std::map<NodeId, std::size_t> turn_;  // where the next comparison with a peer begins
  std::set<NodeId> comparing_;
  std::set<ArcId> pulling_;
  std::map<ArcId, std::vector<NodeId>> rests_wanted_;
  Epoch closed_at_ = 0;  // the closing of boots that all arcs here have taken in
  std::uint64_t rounds_ = 0, keys_repaired_ = 0, arcs_streamed_ = 0;
  Instant started_{};
  Instant keeping_since_{};  // when the last round over the dot logs began
  bool keeping_logs_ = false;
  bool closing_boots_ = false;
  bool paused_ = false;
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::kv
