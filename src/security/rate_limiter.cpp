#include "security/rate_limiter.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::security {
namespace {

constexpr Duration burst_time = std::chrono::seconds(1);

}  // namespace

RateLimiter::RateLimiter(std::uint32_t per_second)
    : per_second_(per_second), interval_(burst_time / per_second) {}

Duration RateLimiter::admit(Instant now) {
  Instant paid = paid_until_.load(std::memory_order_relaxed);
  while (true) {
    const Instant next = std::max(paid, now) + interval_;
    if (next - now > burst_time) return next - now - burst_time;
    if (paid_until_.compare_exchange_weak(paid, next, std::memory_order_relaxed)) return {};
  }
}

void RateLimiter::charge(Instant now, std::uint64_t requests) {
  const Duration cost = interval_ * static_cast<Duration::rep>(requests);
  Instant paid = paid_until_.load(std::memory_order_relaxed);
  while (!paid_until_.compare_exchange_weak(paid, std::max(paid, now) + cost,
                                            std::memory_order_relaxed)) {
  }
}

}  // namespace ouro::security
