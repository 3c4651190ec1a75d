// Collects the free space and the change logs of all nodes, and publishes cluster::limit_logs().
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "cluster/log_limits.hpp"
#include "engine/db.hpp"
#include "kv/repair/desk.hpp"
#include "runtime/worker.hpp"

#include <map>
#include <optional>
#include <string>

namespace ouro::node {

class Control;
class StrongLoops;

/// For use on the documents' loop. Borrows its parts.
class RetentionMonitor final : public Worker {
 public:
  struct Parts {
    Loop& loop;
    api::NodeDocuments& documents;
    Control& control;
    const engine::Db& data;
    kv::RepairDesk& repair;
    const StrongLoops& shards;
  };
  explicit RetentionMonitor(Parts parts);

 private:
  Task<WorkerStep> step() override;
  cluster::DiskRoom own_room() const;
  Task<std::string> own_report() const;
  /// Notes the logs. Nothing if the node has sent no valid report.
  std::optional<cluster::DiskRoom> read_report(const std::string& text, NodeId node,
                                               const cluster::View& view);

  Parts parts_;
  std::map<cluster::LogId, cluster::LogUsage> logs_;
  bool was_out_of_space_ = false;  // a shard, in the previous round
};

}  // namespace ouro::node
