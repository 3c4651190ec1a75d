// A limit on requests per second: the generic cell rate algorithm (ITU-T I.371).
#pragma once

#include "runtime/clock.hpp"

#include <atomic>
#include <cstdint>

namespace ouro::security {

/// Allows a burst of one second's worth of requests. Lock-free; any thread may use it.
class RateLimiter {
 public:
  /// `per_second` > 0.
  explicit RateLimiter(std::uint32_t per_second);

  std::uint32_t per_second() const { return per_second_; }

  /// Counts one request and returns zero; or counts nothing and returns the time to wait.
  Duration admit(Instant now);
  /// Counts work that was admitted already, which delays later requests.
  void charge(Instant now, std::uint64_t requests);

 private:
  const std::uint32_t per_second_;
  const Duration interval_;
  std::atomic<Instant> paid_until_{Instant::min()};
};

}  // namespace ouro::security
