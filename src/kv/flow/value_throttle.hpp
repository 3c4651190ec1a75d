// Makes operations on large values wait for their turn, so that they neither fail nor exhaust
// memory.
#pragma once

#include "engine/db.hpp"
#include "runtime/clock.hpp"
#include "runtime/semaphore.hpp"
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
  Task<Semaphore::Permit> admit_write(Clock& clock, std::size_t bytes, Instant deadline) const;

  /// Whether a group of writes with `bytes` in all, the largest with `largest`, must pass
  /// admit_write(). Small values in a group stay ahead of large ones, unless they are very many or
  /// the engine would reject them.
  bool applies_to(std::size_t bytes, std::size_t largest) const;

  /// Bytes of the values that reads keep in memory.
  const Semaphore& reading() const { return reading_; }

 private:
  bool is_behind(unsigned permille) const;

  Semaphore committing_;
  Semaphore reading_;
  std::function<engine::Pressure()> pressure_;
};

}  // namespace ouro::kv
