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
    Status outcome;  // of quarantine_checked(), which repeats it until `retry_at`
    Instant retry_at;
    std::optional<std::string> keys;  // see count_unreadable_keys()
    std::string only_copy;            // the bucket of a lost key without another replica
  };

  Task<WorkerStep> step() override;
  Task<Status> repair_files();
  Task<Status> repair(engine::DamagedFile file);
  Task<Result<engine::SalvageStep>> salvage(engine::DamagedFile file);
  Task<Status> quarantine_checked(Assessed& file, bool is_value_file);
  Task<Status> renew_claim();

  std::uint64_t instance_;
  kv::RangeRebuild::Parts parts_;
  kv::RangeRebuild rebuild_;
  std::map<std::uint64_t, Assessed> assessed_;  // of files that wait for replicas
  engine::ValueSalvage salvage_;
  std::string remedy_;          // what would release the file of the last repair(), with ", or "
  api::StorageIssue obstacle_;  // why a damaged file is still in use
};

}  // namespace ouro::node
