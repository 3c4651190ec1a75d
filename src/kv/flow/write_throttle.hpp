// Makes large writes wait for the storage engine instead of being rejected by it.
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
/// replicas alike. A permit covers only the local commit and never a call to another node, so nodes
/// cannot deadlock on each other's permits. One per node; usable from every event loop.
class WriteThrottle {
 public:
  /// Writes up to this size are not throttled.
  static constexpr std::size_t small_write = std::size_t{16} << 10;

  /// `capacity`: bytes of large writes that may be committing at once; less than the engine's
  /// commit queue holds. `pressure` is called from any loop.
  WriteThrottle(std::size_t capacity, std::function<engine::Pressure()> pressure)
      : committing_(capacity), pressure_(std::move(pressure)) {}

  /// Waits until the engine can take `bytes` more, but not beyond `deadline` or ten
  /// seconds. The caller then attempts the write either way, and keeps the permit until it is done.
  /// `clock` is that of the calling loop.
  Task<ByteSemaphore::Permit> admit(Clock& clock, std::size_t bytes, Instant deadline) const;

 private:
  bool is_behind(unsigned permille) const;

  ByteSemaphore committing_;
  std::function<engine::Pressure()> pressure_;
};

}  // namespace ouro::kv
