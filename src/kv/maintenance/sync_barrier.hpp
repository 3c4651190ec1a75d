// A cluster-wide barrier after which no earlier write can still arrive at this node.
//
// No timeout can establish that: a node may be down for a month with a write that no other has. So
// when all members are up, a node periodically waits for its own sync point (Hints::sync()). It
// then releases the records kept after deletes (kv/storage/expiry.hpp), and moves keys out of
// former generations (kv/maintenance/former_keys.hpp).
#pragma once

#include "base/lane.hpp"
#include "base/published.hpp"
#include "engine/db.hpp"
#include "kv/hints/hint_arrivals.hpp"
#include "kv/hints/hint_collaborators.hpp"
#include "kv/maintenance/former_keys.hpp"
#include "kv/repair/region_report.hpp"
#include "kv/storage/expiry.hpp"
#include "runtime/worker.hpp"

#include <memory>

namespace ouro::kv {

/// For one loop of a node. Borrows its parts.
class SyncBarrier final : public Worker {
 public:
  struct Parts {
    HintCollaborators with;
    const HintArrivals& arrivals;
    ExpiryHorizon& horizon;
    FormerKeys& former_keys;
    Duration round{};  ///< Of anti-entropy (RepairLimits::interval), which does the work.
    engine::Db& db;
    Lane& lane;  ///< Blocking reads.
  };
  explicit SyncBarrier(Parts parts);

  Task<void> close() override;

  /// What waits for an unreachable region. On any thread.
  RegionBacklog backlog() const;

 private:
  Task<WorkerStep> step() override;
  Task<void> measure_backlog(std::shared_ptr<const cluster::View> view);
  bool is_due(const cluster::View& view) const;
  Status check_possible(const cluster::View& view) const;
  Task<Status> level(const cluster::View& view, NodeId target);
  Task<Status> call(std::shared_ptr<const cluster::View> view);

  Parts parts_;
  Instant due_;
  Duration pause_;
  Epoch called_at_ = 0;  // the last time that all went well
  Instant backlog_due_{};
  Published<RegionBacklog> backlog_;
};

}  // namespace ouro::kv
