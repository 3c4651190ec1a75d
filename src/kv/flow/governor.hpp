// How fast may background work go?
#pragma once

#include "kv/flow/pace.hpp"
#include "runtime/clock.hpp"
#include "runtime/loop_queue.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>

namespace ouro::kv {

/// Asked by every piece of work that nobody waits for: hints, anti-entropy, transfers, scrubbing.
/// They share what it gives. For use on one loop.
class Governor {
 public:
  virtual ~Governor() = default;
  /// Completes when `bytes` more may be moved. Ask before moving them; small pieces cost more than
  /// their bytes, so count at least item_cost for each key.
  virtual Task<void> admit(std::size_t bytes) = 0;

  static constexpr std::size_t item_cost = 512;
  /// The same for a key of an arc's stream, which is read in order and written in a large batch.
  static constexpr std::size_t streamed_item_cost = 128;
};

/// A fixed number of bytes a second, shared by all who ask; 0: no limit. What was not used is not
/// saved up. Borrows the clock.
class RateLimiter final : public Governor {
 public:
  RateLimiter(Clock& clock, std::uint64_t bytes_per_second)
      : clock_(clock), bytes_per_second_(bytes_per_second) {}
  Task<void> admit(std::size_t bytes) override;

 private:
  Clock& clock_;
  std::uint64_t bytes_per_second_;
  Instant free_at_{};
};

/// As fast as client latency allows (kv/flow/pace.hpp). Its caller continues as a step of
/// the class `background`. Borrows the clock and the queue.
class ForegroundGovernor final : public Governor {
 public:
  ForegroundGovernor(Clock& clock, Pace::Limits limits, LoopQueue* queue = nullptr)
      : clock_(clock), pace_(limits), queue_(queue) {}
  Task<void> admit(std::size_t bytes) override;

  std::uint64_t bytes_per_second() const noexcept { return pace_.bytes_per_second(); }

  void limit(Pace::Limits limits) { pace_.limit(limits); }

  /// A client's request, or this node's part in it, was answered just now, and took so long.
  void served(Served what, Duration time) { pace_.request(clock_.now(), time, what); }
  void served(Served what, Duration time, Instant now) { pace_.request(now, time, what); }

  /// Another node replicated a client's write to this one, in a message of so many bytes.
  void replicated(std::size_t bytes) { pace_.replicated(bytes + item_cost); }

 private:
  Clock& clock_;
  Pace pace_;
  LoopQueue* queue_;
};

}  // namespace ouro::kv
