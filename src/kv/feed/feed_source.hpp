// The replica's side of watches.
#pragma once

#include "base/lane.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/feed/arc_activity.hpp"
#include "kv/feed/feed_messages.hpp"
#include "runtime/clock.hpp"
#include "runtime/message.hpp"
#include "runtime/semaphore.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::kv {

class Homes;

/// Tells which arcs changed here, and which keys in them. One for each event loop; for use there
/// only.
class FeedSource {
 public:
  struct Parts {
    engine::Db& db;
    Lane& lane;  ///< Blocking reads.
    const cluster::Metadata& metadata;
    Clock& clock;
    NodeId self{};
    std::uint64_t run = 0;         ///< Names this loop in this run of the node. Not 0.
    const Homes* homes = nullptr;  ///< Null: no bucket is reported as written.
  };
  explicit FeedSource(Parts parts) : parts_(parts) {}

  Task<Activity> activity(ActivityOrder order, Instant deadline);
  /// Errors: stale_epoch if this node is not, or not any more, a replica of one of the arcs; busy
  /// if too many wait already; what the engine says.
  Task<Result<std::vector<ArcNews>>> changes(ChangesOrder order, Instant deadline);

  /// Nobody waits for activity any more.
  void close() { closing_ = true; }
  bool is_closed() const { return closing_; }

 private:
  Task<void> look();
  std::vector<BucketTag> take_written();

  Parts parts_;
  ArcActivity activity_;
  engine::Sequence looked_at_ = 0;  // the state of the database
  Instant look_again_{};
  Instant quiet_until_{};  // until then, only a write to a watched bucket has the clocks read
  std::vector<std::uint64_t> writes_seen_;  // by home loop; see WatchedWrites
  LoopSemaphore disk_reads_{64};
  bool looking_ = false;
  bool closing_ = false;
};

}  // namespace ouro::kv
