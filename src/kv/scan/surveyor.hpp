// Collects the nodes' backlogs for a scan, and reports this node's own.
#pragma once

#include "base/lane.hpp"
#include "kv/hints/hint_reader.hpp"
#include "kv/replica/part.hpp"
#include "kv/scan/replica_survey.hpp"
#include "runtime/semaphore.hpp"
#include "runtime/task.hpp"

#include <map>
#include <optional>

namespace ouro::kv {

/// One for each event loop, for use there only. Borrows its parts.
class Surveyor {
 public:
  struct Parts {
    Collaborators with;
    engine::Db& db;
    Lane& lane;  ///< Used only while the node has hints.
    const HintReader& hints;
    Boot boot = 0;
  };
  explicit Surveyor(Parts parts) : parts_(parts) {}

  /// Asks `node`, which may be this one, and notes its mark.
  Task<Result<Backlog>> backlog_of(NodeId node, BacklogQuery query, Instant deadline);
  /// Of the node's latest response on this loop.
  std::optional<HintMark> last_mark(NodeId node) { return marks_[node]; }
  [[nodiscard]] const Collaborators& with() const { return parts_.with; }

  Task<Result<Backlog>> own_backlog(BacklogQuery query, Instant deadline);

 private:
  bool is_lagging(const BacklogQuery& query) const;

  Parts parts_;
  Semaphore disk_queue_{lane_queue_max};
  std::map<NodeId, std::optional<HintMark>> marks_;  // one for each member at most
};

}  // namespace ouro::kv
