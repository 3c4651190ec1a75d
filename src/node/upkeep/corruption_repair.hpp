// Finds the damaged table files of a running node and has them repaired.
#pragma once

#include "api/monitoring/vitals/storage_report.hpp"
#include "engine/maintenance.hpp"
#include "engine/value_salvage.hpp"
#include "kv/rebuild/range_rebuild.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ouro::node {

/// Drives kv::RangeRebuild. For use on the control loop only. Borrows its parts.
class CorruptionRepair final : public Worker {
 public:
  /// `instance` is that of the node's identity.
  CorruptionRepair(Loop& loop, kv::RangeRebuild::Parts parts, std::uint64_t instance);

  /// See kv::RangeRebuild::load().
  Task<Status> load(std::function<void()> waiting);
  /// The `closing` flag of the parts must be set first.
  Task<void> close() override;

  /// What is damaged or being rebuilt; empty if nothing is.
  api::StorageIssue issue() const;
  double rebuilding() const { return rebuild_.pending().share(); }
  bool is_refilling() const { return rebuild_.is_refilling() && !rebuild_.pending().empty(); }

 private:
  struct Assessed {
    engine::Damage damage;
    Status outcome;  // of quarantine_blocks(), which repeats it until `retry_at`
    Instant retry_at;
    std::optional<std::string> keys;  // see count_unreadable_keys()
  };

  Task<WorkerStep> step() override;
  Task<Status> repair_files();
  Task<Status> repair(engine::DamagedFile file);
  Task<Result<engine::SalvageStep>> salvage(engine::DamagedFile file);
  Task<Status> quarantine_blocks(Assessed& file);
  Task<Status> renew_claim();

  std::uint64_t instance_;
  kv::RangeRebuild::Parts parts_;
  kv::RangeRebuild rebuild_;
  std::map<std::uint64_t, Assessed> assessed_;  // of files that wait for replicas
  engine::ValueSalvage salvage_;
  std::string unreadable_bucket_;  // of a value that the last salvage() has found
  api::StorageIssue obstacle_;     // why a damaged file is still in use
};

}  // namespace ouro::node
