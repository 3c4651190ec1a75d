// Flushes: when full memtables are written to table files.
#pragma once

#include "base/counters.hpp"
#include "base/result.hpp"
#include "engine/db/compaction_scheduler.hpp"
#include "engine/db/db_config.hpp"
#include "engine/db/db_state.hpp"
#include "engine/db/error_handler.hpp"
#include "engine/db/version_set.hpp"
#include "engine/table/table_store.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>

namespace ouro::engine {

/// Flushes the waiting memtables oldest first, so that the table files always hold a prefix of all
/// writes. Owns the flush lock. Thread-safe.
class Flusher {
 public:
  struct Parts {
    const TableStore& store;
    const DbState& state;
    ErrorHandler& errors;
    VersionSet& versions;
    CompactionScheduler& compactions;  ///< Scheduled after each background flush.
  };

  Flusher(const DbConfig& config, const Parts& parts);

  /// Flushes on the flush lane until no memtable waits or a flush fails.
  void schedule();
  /// Flushes the oldest waiting memtable, if there is one, on the caller's thread.
  Status flush_one();
  /// False if the disk is too full for the next flush.
  bool may_fit() const;
  std::uint64_t flushes() const { return flushes_.value(); }

 private:
  void flush_job();

  const DbConfig& config_;
  const TableStore& store_;
  const DbState& state_;
  ErrorHandler& errors_;
  VersionSet& versions_;
  CompactionScheduler& compactions_;

  std::mutex mutex_;  // held during a flush
  std::atomic<bool> scheduled_{false};
  Counter flushes_;
};

}  // namespace ouro::engine
