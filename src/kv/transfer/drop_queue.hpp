// Decides when the arcs that a node has handed over are removed from its disk.
//
// Removing one small arc rewrites files that mostly hold other arcs. Arcs therefore wait until
// their removal frees twice what it rewrites, or until the last one has left. All removals of a
// topology change together then write about as much as the node stored, at most.
#pragma once

#include "cluster/state/view.hpp"
#include "engine/range_purge.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <map>
#include <vector>

namespace ouro::kv {

/// Pure. Has at most one entry for each arc that the node stores. It is not persistent: after a
/// restart the arcs are handed over again.
class DropQueue {
 public:
  /// The space is freed regardless if no arc has been added for this long.
  static constexpr Duration stall_max = std::chrono::minutes(30);
  /// The same if only arcs that no owner took are left. An owner whose view is a moment behind
  /// rejects a hand-over, which must not cost another rewrite.
  static constexpr Duration retry_wait_max = std::chrono::seconds(10);

  struct Signals {
    Instant now{};
    engine::PurgeCost cost{};  ///< Of ranges().
    bool more_will_leave = false;
    bool disk_full = false;
    bool retrying = false;  ///< A hand-over has failed, and will be repeated.
  };

  /// `changed_at` is View::changed_at() of the arc when it was handed over.
  void add(ArcId arc, Epoch changed_at, Instant now);
  /// False if the arc has changed since it was added, and so must be handed over again.
  bool contains(ArcId arc, Epoch changed_at) const;
  bool empty() const { return arcs_.empty(); }
  /// In the table `data`.
  std::vector<engine::Range> ranges() const;

  /// Removes and returns all arcs with their `changed_at`, or none if they should wait.
  std::map<ArcId, Epoch> take_due(const Signals& signals);

 private:
  std::map<ArcId, Epoch> arcs_;
  Instant last_added_{};
};

}  // namespace ouro::kv
