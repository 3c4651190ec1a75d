// Collects the nodes' backlogs for a scan, and reports this node's own.
#pragma once

#include "base/lane.hpp"
#include "kv/hints/hint_reader.hpp"
#include "kv/replica/part.hpp"
#include "kv/scan/replica_survey.hpp"
#include "runtime/semaphore.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <vector>

namespace ouro::kv {

/// One for each event loop, for use there only. Borrows its parts.
class Surveyor {
 public:
  struct Parts {
    Collaborators with;
    engine::Db& db;
    Lane& lane;  ///< Used only while the node has hints.
    const HintReader& hints;
  };
  explicit Surveyor(Parts parts) : parts_(parts) {}

  /// Sets `query.ignored`. Nodes that have not responded by the deadline are silent.
  Task<ReplicaSurvey> survey(const cluster::View& view, std::vector<NodeId> nodes,
                             BacklogQuery query, Instant deadline);

  Task<Result<Backlog>> own_backlog(BacklogQuery query, Instant deadline);

 private:
  bool is_lagging(const BacklogQuery& query) const;

  Parts parts_;
  Semaphore disk_queue_{lane_queue_max};
};

}  // namespace ouro::kv
