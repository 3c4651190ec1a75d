// Sets the autopilot's single-copy mark when this node's writes or its loss of data need it (P5).
#pragma once

#include "cluster/liveness.hpp"
#include "cluster/replicated_metadata.hpp"
#include "engine/db.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <functional>
#include <optional>
#include <string>

namespace ouro::node {

/// Runs on every node's control loop. Borrows its parts.
class MarkKeeper final : public Worker {
 public:
  struct Parts {
    Loop& loop;
    cluster::ReplicatedMetadata& metadata;
    const cluster::Liveness& liveness;
    engine::Db& meta;  ///< Remembers a loss until it is reported.
    NodeId self;
    std::function<void(const std::string&)> marked;  ///< Receives the reason.
  };

  explicit MarkKeeper(Parts parts);

  /// Whether this node has lost data, and may yet set the mark for that.
  bool has_unreported_loss();

 private:
  Task<WorkerStep> step() override;
  Task<Status> report_loss();
  Task<Status> store_loss(bool lost);
  Task<Status> propose_mark(bool rebuilt);

  Parts parts_;
  std::optional<Instant> lost_at_;  // the last sign of the loss
  bool stored_ = false;             // the loss is on disk
  bool needs_mark_ = false;         // a member was down since
};

}  // namespace ouro::node
