// Waits until the holders of some arcs have passed on their writes, and reports the result for each
// arc (rule R22). All of this runs on the loop of the HintService whose parts it borrows.
#pragma once

#include "cluster/state/arc_bitmap.hpp"
#include "cluster/state/view.hpp"
#include "kv/hints/hint_service.hpp"
#include "kv/hints/hint_wire.hpp"
#include "runtime/task.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <memory>

namespace ouro::kv {

/// The current view, once it has reached `epoch`. Errors: stale_epoch if it does not in time, or if
/// the holders have changed since.
Task<Result<std::shared_ptr<const cluster::View>>> view_with_holders_of(
    const HintService::Parts& parts, Epoch epoch, Instant deadline);

/// A holder's part. An arc is done once this node has had no hint of it for any target, and the
/// receivers then durably have all that this node stores of it. Returns shortly before `deadline`
/// at the latest.
Task<Result<PendingArcs>> pass_on_arcs(const HintService::Parts& parts, ArcSyncOrder order,
                                       Instant deadline);

/// The asking side of one sync. An arc that fails in one round is left out of the later ones.
class ArcSync {
 public:
  enum class Round : std::uint8_t {
    former_holders,  ///< Asks the nodes that may pass hints on to other fallback nodes.
    holders,
    push,  ///< This node alone brings all owners level.
  };
  /// The holders are asked twice, because a hint or a former arc may go to one that has responded.
  static constexpr std::array usual_rounds{Round::former_holders, Round::holders, Round::holders};
  /// Before those, every owner gets the writes of all holders.
  static constexpr std::array two_way_rounds{Round::holders, Round::push, Round::former_holders,
                                             Round::holders, Round::holders};

  /// Arcs that are moving, or have an unreachable holder, are pending at once. `without` is not
  /// asked.
  ArcSync(const HintService::Parts& parts, std::shared_ptr<const cluster::View> view,
          ArcSyncOrder order, NodeId without = {});

  Task<void> run(Round round, Instant deadline);
  [[nodiscard]] const PendingArcs& pending() const { return pending_; }
  /// The arcs that have passed all rounds so far.
  [[nodiscard]] cluster::ArcBitmap passed() const { return order_.arcs.without(pending_.arcs); }

 private:
  const HintService::Parts& parts_;
  std::shared_ptr<const cluster::View> view_;
  ArcSyncOrder order_;
  std::map<NodeId, cluster::ArcBitmap> holders_;
  PendingArcs pending_;
};

}  // namespace ouro::kv
