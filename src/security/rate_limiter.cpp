#include "security/rate_limiter.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::security {
namespace {

constexpr Duration burst_time = std::chrono::seconds(1);
constexpr Duration debt_max = std::chrono::hours(24);  // keeps the sum from overflowing

}  // namespace

RateLimiter::RateLimiter(std::uint64_t per_second) : per_second_(per_second) {}

Duration RateLimiter::time_for(std::uint64_t units) const {
  const std::uint64_t time = units * static_cast<std::uint64_t>(burst_time.count()) / per_second_;
  return Duration(static_cast<Duration::rep>(time));
}

Duration RateLimiter::debt(Instant now) const {
  const Instant allowed = now + burst_time;
  return std::max(paid_until_.load(std::memory_order_relaxed), allowed) - allowed;
}

Duration RateLimiter::admit(Instant now) {
  Instant paid = paid_until_.load(std::memory_order_relaxed);
  while (true) {
    const Instant next = std::max(paid, now) + time_for(1);
    if (next - now > burst_time) return next - now - burst_time;
    if (paid_until_.compare_exchange_weak(paid, next, std::memory_order_relaxed)) return {};
  }
}

void RateLimiter::charge(Instant now, std::uint64_t units) {
  const Duration cost = time_for(units);
  Instant paid = paid_until_.load(std::memory_order_relaxed);
  while (!paid_until_.compare_exchange_weak(
      paid, std::min(std::max(paid, now) + cost, now + debt_max), std::memory_order_relaxed)) {
  }
}

}  // namespace ouro::security
