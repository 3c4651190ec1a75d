// The disk reserve, and which batches are admitted while the disk is full.
#pragma once

#include "base/result.hpp"
#include "engine/batch.hpp"
#include "engine/db/commit_queue.hpp"
#include "engine/db/db_config.hpp"
#include "engine/db/db_state.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace ouro::engine {

/// Which puts may be written to the disk reserve. `last_quarter` is `all`, and opens that part too.
enum class ReserveAccess : std::uint8_t { by_policy, all, last_quarter };

/// Tracks the free space of the database's disk. Thread-safe; has no lock of its own.
class DiskSpace {
 public:
  /// The batches in `queue` count as written.
  DiskSpace(const DbConfig& config, const DbState& state, const CommitQueue& queue)
      : config_(config), state_(state), queue_(queue) {}

  /// Asks the file system. After an error the last measurement stays in effect.
  void measure();
  /// Counts `bytes` as written, and measures again if they may have filled the disk.
  void charge(std::size_t bytes);
  /// Charges `batch` to the free space. Error no_space if it must not be written.
  Status admit(const Batch& batch, ReserveAccess access);

  /// Less than the reserve was free at the last measurement.
  bool full() const { return full_.load(std::memory_order_relaxed); }
  Error full_error() const;
  std::uint64_t reserve_bytes() const;
  /// What is free beyond the reserve.
  std::uint64_t headroom() const;
  /// How many bytes the log may allocate ahead of its frames.
  std::uint64_t log_preallocation_max() const;

 private:
  bool may_use_reserve(const Batch& batch, ReserveAccess access) const;

  const DbConfig& config_;
  const DbState& state_;
  const CommitQueue& queue_;
  std::atomic<bool> full_{false};
  std::atomic<std::uint64_t> usable_bytes_{0};  // free at the last measurement, less the queue
  std::atomic<std::int64_t> headroom_{0};       // may be admitted before the next measurement
};

}  // namespace ouro::engine
