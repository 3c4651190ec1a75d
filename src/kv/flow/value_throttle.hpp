// Makes operations on large values wait for their turn, so that they neither fail nor exhaust
// memory.
#pragma once

#include "base/byte_semaphore.hpp"
#include "engine/db.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <functional>
#include <utility>

namespace ouro::kv {

/// The engine rejects a commit when its queue is full or when flushing or compaction is behind. A
/// few large values are enough for that, so they pass through here first, on coordinators and
/// replicas alike. A write's permit covers only the local commit, and replicas serve reads without
/// a permit, so nodes cannot deadlock on each other's permits. One per node; usable from every
/// loop.
class ValueThrottle {
 public:
  /// Values up to this size are not throttled.
  static constexpr std::size_t small_value = std::size_t{16} << 10;

  /// In bytes of large values.
  struct Limits {
    std::size_t committing = 0;  ///< Less than the engine's commit queue holds.
    std::size_t reading = 0;     ///< Held by coordinators while other replicas respond.
  };
  /// `pressure` is called from any loop.
  ValueThrottle(Limits limits, std::function<engine::Pressure()> pressure)
      : committing_(limits.committing), reading_(limits.reading), pressure_(std::move(pressure)) {}

  /// Waits until the engine can take `bytes` more, but not beyond `deadline` (ten
  /// seconds if there is none). The caller then attempts the write either way, and keeps the permit
  /// until it is done. `clock` is that of the calling loop.
  Task<ByteSemaphore::Permit> admit_write(Clock& clock, std::size_t bytes, Instant deadline) const;

  /// Whether a group of writes with `bytes` in all, the largest with `largest`, must pass
  /// admit_write(). Small values in a group stay ahead of large ones, unless they are very many or
  /// the engine would reject them.
  bool applies_to(std::size_t bytes, std::size_t largest) const;

  /// A permit to keep `bytes` in memory during a read; empty if it would have to wait.
  ByteSemaphore::Permit try_admit_read(std::size_t bytes) const;
  /// The same with waiting. The permit is not granted if `deadline` came first.
  Task<ByteSemaphore::Permit> admit_read(Clock& clock, std::size_t bytes, Instant deadline) const;

 private:
  bool is_behind(unsigned permille) const;

  ByteSemaphore committing_;
  ByteSemaphore reading_;
  std::function<engine::Pressure()> pressure_;
};

}  // namespace ouro::kv
