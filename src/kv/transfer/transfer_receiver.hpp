// The side of a moving arc that gets the data, and the way in which data goes for good.
#pragma once

#include "base/lane.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "engine/range_purge.hpp"
#include "kv/flow/governor.hpp"
#include "kv/replica/home_store.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "kv/wire/rpc.hpp"
#include "kv/wire/transfer_wire.hpp"
#include "runtime/peers.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

class ValueThrottle;

/// Written by pulls on the arc's home loop, and read from any loop.
struct PullProgress {
  std::atomic<std::uint64_t> keys{0}, bytes{0};
  std::atomic<double> fraction{0};  ///< The largest share of the arc's tokens that was streamed.
};

/// "Bring this node's copy of the arc up to what `source` had when its fence was at `epoch`."
struct PullOrder {
  static const Rpc<PullOrder, void> rpc;  ///< Of a hand-over; see ask_to_take().
  ArcId arc;
  NodeId source{};
  Epoch epoch = 0;  ///< At which the arc changed last; of a move: its session.
  Instant deadline = Instant::max();
  bool with_rests = false;  ///< Keys with a rest come in any case, also if nothing is missing.
  bool may_stream = true;   ///< False: only differences, as far as the source's dot log tells them.
  /// Also what the source has from unfinished streams, which its clock does not show (R13).
  bool with_record = true;
  bool rebuilds = false;  ///< This node has discarded its clock of the arc (R17).
  /// How long transient errors are retried after the start or the last merged chunk.
  Duration retry_time = std::chrono::minutes(1);
  std::shared_ptr<PullProgress> progress = {};  ///< May be null.
  bool with_archive = false;  ///< Also the source's archived idempotency records (R25).
  /// Polled on the home loop; an error ends the pull as a failure of the source. May be empty.
  std::function<Status()> check_source = {};
};

/// What a pull reached. All of it is durable.
struct Pulled {
  DotSet fence_clock;          ///< The source's clock as of its fence; covered by `clock`.
  DotSet clock;                ///< Of this node when the pull ended.
  bool stream_needed = false;  ///< The order does not allow one: `clock` does not cover yet.
  std::uint64_t keys = 0, bytes = 0, chunks = 0, rounds = 0, sessions = 0;
};

/// For how long an arc is left alone after a pull that took `took` and failed here, no source being
/// to blame. What this node's disk does not read or take now it will not a moment later either, and
/// each try may stream all of the arc. Nothing for what passes by itself.
Duration rest_after(const Error& why, Duration took);

/// For the arcs at home on one loop; for use on that loop only. Borrows everything.
class TransferReceiver {
 public:
  struct Parts {
    engine::Db& db;
    HomeStore& home;
    Lane& lane;  ///< Blocking reads.
    Clock& clock;
    Peers& peers;
    const cluster::Metadata& metadata;
    Governor& governor;
    ScanLimits limits = {};  ///< Of drop().
    ScanLimits pull_limits = limits;
    const ValueThrottle* throttle = nullptr;  ///< Null: chunks do not wait for compaction.
  };
  /// What the receiver shares with its pulls.
  struct State {
    Instant progressed{};
    bool ending = false;
  };
  explicit TransferReceiver(Parts parts) : parts_(parts) {}

  /// Streams the arc if this node has no clock of it (or was streaming it), else differences, until
  /// the clock here durably covers the source's as of its fence. Tries again through lost messages
  /// and short restarts of the source for PullOrder::retry_time; goes on where an earlier pull of
  /// this node was cut off, whatever its source. Errors: timeout, also of a source that answers
  /// nothing for a few seconds; busy, another pull or drop of the arc runs; stale_epoch, this
  /// node's view or the source's is newer than the order; closed, after end(); corruption, this
  /// node cannot read some keys (all others are here then, unless they are many); what the engine
  /// answers. `source_failed` (or null) is told, with an error, whether it was the source's: then
  /// another one may do better.
  Task<Result<Pulled>> pull(PullOrder order, bool* source_failed = nullptr);

  /// Copies one snapshot of the source as an ArcSeed, or after an error leaves nothing of it. Error
  /// exists if this node has data in the arc's token range, invalid_argument if it may get writes.
  Task<Status> seed(PullOrder order);

  /// Cuts off what is under way, for the node ends.
  Task<void> end();

  /// Removes everything that this node has of an arc: objects, clock, marks, dot log. For an arc
  /// that nobody writes here any more: refused with invalid_argument while Fence::writable(). May
  /// be cut off anywhere and called again (HomeState::drops() names the arcs to call it for
  /// after a restart).
  Task<Status> drop(ArcId arc);
  /// The same for several arcs as one DropBatch. Returns the first error.
  Task<Status> drop(std::vector<ArcId> arcs);

  // The steps of a DropBatch.

  /// Replaces the arc's clock with a removal marker. After success, the arc is busy until
  /// end_drop().
  Task<Status> begin_drop(ArcId arc);
  /// Deletes what goes row by row, and returns the ranges that are left for purge(). `batch` has
  /// all arcs that are dropped together.
  Task<Result<engine::TableRanges>> clear_rows(ArcId arc, const std::set<ArcId>& batch);
  /// The ranges may belong to any loop.
  Task<Status> purge(engine::TableRanges ranges);
  /// Deletes the marker if the arc has been `cleared`.
  Task<Status> end_drop(ArcId arc, bool cleared);

  /// When a pull last merged a chunk or succeeded.
  Instant progressed() const { return state_.progressed; }
  /// Whether the arc is being pulled or dropped.
  bool is_busy(ArcId arc) const { return under_way_.contains(arc); }

 private:
  /// Marks the arc as busy. Error busy if it is already.
  Status claim(ArcId arc);
  ArcSnapshot latest(ArcId arc) const;
  Task<Status> clear_names(ArcId arc, engine::Range objects);
  Task<Result<bool>> clear_if_small(ArcId arc, engine::TableId table, engine::Range range,
                                    ScanLimits limits);

  Parts parts_;
  std::set<ArcId> under_way_;
  State state_;
};

}  // namespace ouro::kv
