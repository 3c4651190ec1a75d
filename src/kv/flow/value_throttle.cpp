#include "kv/flow/value_throttle.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::kv {
namespace {

constexpr Duration wait_without_deadline = std::chrono::seconds(10);
constexpr Duration pressure_poll_interval = std::chrono::milliseconds(5);
constexpr std::size_t small_group = std::size_t{256} << 10;
constexpr unsigned pressure_high = 750;
constexpr unsigned pressure_rejecting = 1000;

}  // namespace

// Only a backlog clears by waiting. A full disk or a failed flush is reported at once.
bool ValueThrottle::is_behind(unsigned permille) const {
  const engine::Pressure pressure = pressure_();
  return pressure.permille >= permille &&
         (pressure.reason == "memtables" || pressure.reason == "level 0");
}

bool ValueThrottle::applies_to(std::size_t bytes, std::size_t largest) const {
  if (bytes <= small_value) return false;
  return largest > small_value || bytes > small_group || is_behind(pressure_rejecting);
}

Task<Semaphore::Permit> ValueThrottle::admit_write(Clock& clock, std::size_t bytes,
                                                   Instant deadline) const {
  const Instant start = clock.now();
  const Instant until = deadline == Instant::max() ? start + wait_without_deadline : deadline;
  Semaphore::Permit permit = co_await committing_.acquire(clock, bytes, until);
  if (!permit.granted()) permit = committing_.consume(bytes);  // the write is attempted anyway

  // For the first half of the time, large writes leave the last quarter of the backlog to small
  // ones, which are not throttled and would be rejected.
  const Instant halfway = start + (until - start) / 2;
  while (clock.now() < until) {
    if (!is_behind(clock.now() < halfway ? pressure_high : pressure_rejecting)) break;
    co_await sleep_until(clock, std::min(until, clock.now() + pressure_poll_interval));
  }
  co_return permit;
}

}  // namespace ouro::kv
