// What may an operator know of the writes that are kept for nodes which were away, and do about
// them?
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/state/arc_bitmap.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

enum class HintState : std::uint8_t {
  waiting,     ///< The target is away.
  delivering,  ///< The target is there and gets them.
  paused,      ///< An operator said so.
};
constexpr std::string_view name(HintState state) {
  switch (state) {
    case HintState::waiting:
      return "waiting";
    case HintState::delivering:
      return "delivering";
    default:
      return "paused";
  }
}

/// What this node keeps for one other.
struct HintTarget {
  NodeId target{};
  std::uint64_t hints = 0;
  std::uint64_t bytes = 0;
  WallTime oldest = 0;  ///< When the oldest was written, microseconds since 1970; 0: there is none.
  HintState state = HintState::waiting;
  std::uint64_t bytes_per_second = 0;  ///< Of the delivery that runs.
  std::string last_error;              ///< Why the last delivery stopped, or left some; else empty.
};

/// What this node keeps, and what became of the rest since it started.
struct HintReport {
  std::vector<HintTarget> targets;  ///< With hints, or paused or resumed apart; by id.
  std::uint64_t stored_total = 0;
  std::uint64_t delivered_total = 0;  ///< To their target, or to other owners where it is none.
  std::uint64_t dropped_total = 0;    ///< Refused or given up for want of room or by age.
  bool paused = false;                ///< For all targets, but those that were resumed apart.
};

/// Which holders a sync needs responses from.
enum class SyncMode : std::uint8_t {
  all,
  quorum,  ///< In each arc, fewer than a write quorum may be silent.
};

/// The hints of a cluster, as seen from one node. For use on one event loop.
class Hints {
 public:
  virtual ~Hints() = default;

  /// Of this node.
  virtual Task<HintReport> report() = 0;

  /// Stops the deliveries to a target, or to all, on every member that can be reached; or lets them
  /// go on. What is paused stays so until it is resumed or the keeping node restarts. Writes go on
  /// being kept. Error unreachable, naming the members that did not answer in time: the others did
  /// it all the same.
  virtual Task<Status> pause(std::optional<NodeId> target, bool paused, Instant deadline) = 0;

  /// Completes when the target durably has everything that any member had, or kept for it, at the
  /// time of the call: also writes of which no hint was kept. Members that were declared lost are
  /// not asked. Error timeout: not yet, and what is missing as far as it is known; unreachable: a
  /// member that may have more did not answer.
  virtual Task<Status> sync(NodeId target, SyncMode mode, Instant deadline) = 0;

  /// Completes when all owners of `arcs` durably have every write of them that any holder except
  /// `without` had once it had reached `epoch`. Errors: stale_epoch if the holders have changed
  /// since `epoch`; busy, with the node or the change that is in the way.
  virtual Task<Status> sync_owners(cluster::ArcBitmap arcs, NodeId without, Epoch epoch,
                                   Instant deadline) = 0;
};

}  // namespace ouro::kv
