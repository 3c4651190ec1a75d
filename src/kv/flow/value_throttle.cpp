#include "kv/flow/value_throttle.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <chrono>
#include <memory>

namespace ouro::kv {
namespace {

constexpr Duration wait_without_deadline = std::chrono::seconds(10);
constexpr Duration pressure_poll_interval = std::chrono::milliseconds(5);
constexpr std::size_t small_group = std::size_t{256} << 10;
constexpr unsigned pressure_high = 750;
constexpr unsigned pressure_rejecting = 1000;

Task<ByteSemaphore::Permit> wait_for_permit(const ByteSemaphore& budget, Clock& clock,
                                            std::size_t bytes, Instant until) {
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  const std::shared_ptr<Timer> timer = clock.make_timer();
  auto wake = [weak = std::weak_ptr(timer), executor] {
    post_to(executor, [weak] {
      if (const std::shared_ptr<Timer> waiting = weak.lock()) waiting->wake();
    });
  };
  ByteSemaphore::Permit permit = budget.acquire(bytes, std::move(wake));
  while (!permit.granted() && clock.now() < until) co_await timer->wait_until(until);
  co_return permit;
}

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

ByteSemaphore::Permit ValueThrottle::try_admit_read(std::size_t bytes) const {
  ByteSemaphore::Permit permit = reading_.acquire(bytes, [] {});
  if (!permit.granted()) permit.release();
  return permit;
}

Task<ByteSemaphore::Permit> ValueThrottle::admit_read(Clock& clock, std::size_t bytes,
                                                      Instant deadline) const {
  return wait_for_permit(reading_, clock, bytes, deadline);
}

Task<ByteSemaphore::Permit> ValueThrottle::admit_write(Clock& clock, std::size_t bytes,
                                                       Instant deadline) const {
  const Instant start = clock.now();
  const Instant until = deadline == Instant::max() ? start + wait_without_deadline : deadline;
  ByteSemaphore::Permit permit = co_await wait_for_permit(committing_, clock, bytes, until);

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
