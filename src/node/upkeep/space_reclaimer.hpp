// Gives the disk space of deleted, overwritten, expired and dropped data back.
#pragma once

#include "api/monitoring/documents/compaction_json.hpp"
#include "base/lane.hpp"
#include "engine/db.hpp"
#include "node/upkeep/reclaim_policy.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node {

/// Runs the passes that ReclaimPolicy or an operator asks for, one table file at a time. For use on
/// its loop only. Borrows its parts.
class SpaceReclaimer final : public Worker {
 public:
  struct Parts {
    engine::Db& db;
    Lane& lane;
    Loop& loop;
    std::uint64_t memtable_bytes = 0;
    bool has_buckets = true;               ///< It is `data`, from which dropped buckets are swept.
    const engine::Db* neighbor = nullptr;  ///< On the same disk, which is full if either says so.
    std::function<Task<bool>()> trim_logs{};  ///< See StrongLoops::trim_logs(). For compact().
  };
  explicit SpaceReclaimer(Parts parts);

  /// Starts a pass that rewrites every table file and value file of `databases`, unless one is
  /// already running. They must stay open until close(). With an `error`, the pass runs but fails.
  void compact(std::vector<engine::Db*> databases, std::string error);
  /// Of the latest pass that compact() started.
  const api::CompactionStatus& status() const { return manual_; }

 private:
  Task<WorkerStep> step() override;
  Task<void> trim_shard_logs();
  Task<std::optional<ReclaimPass>> plan();
  Task<void> run_pass(engine::Db& db, ReclaimPass pass, api::CompactionStatus& progress);

  Parts parts_;
  ReclaimPolicy policy_;
  api::CompactionStatus manual_;
  std::vector<engine::Db*> manual_databases_;
  Status swept_status_;                 // of the last attempt to read swept_
  std::optional<std::uint64_t> swept_;  // the generation up to which dropped buckets are deleted
};

}  // namespace ouro::node
