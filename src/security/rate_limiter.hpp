// A limit on requests or bytes per second: the generic cell rate algorithm (ITU-T I.371).
#pragma once

#include "runtime/clock.hpp"

#include <atomic>
#include <cstdint>

namespace ouro::security {

/// Allows a burst of one second's worth. Lock-free; any thread may use it.
class RateLimiter {
 public:
  /// `per_second` > 0.
  explicit RateLimiter(std::uint64_t per_second);

  std::uint64_t per_second() const { return per_second_; }

  /// Counts one request and returns zero; or counts nothing and returns the time to wait.
  Duration admit(Instant now);
  /// Counts work that was admitted already, which delays later requests.
  void charge(Instant now, std::uint64_t units);
  /// The time until the work that was charged fits into the burst again; zero if it does.
  Duration debt(Instant now) const;

 private:
  Duration time_for(std::uint64_t units) const;

  const std::uint64_t per_second_;
  std::atomic<Instant> paid_until_{Instant::min()};
};

}  // namespace ouro::security
