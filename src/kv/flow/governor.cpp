#include "kv/flow/governor.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::kv {

Task<void> RateLimiter::admit(std::size_t bytes) {
  if (bytes_per_second_ == 0) co_return;
  constexpr std::uint64_t nanoseconds = 1'000'000'000;
  // Whole seconds apart, so that nothing overflows.
  const std::uint64_t seconds = bytes / bytes_per_second_;
  const std::uint64_t rest = bytes % bytes_per_second_;
  const std::uint64_t time = seconds * nanoseconds + rest * nanoseconds / bytes_per_second_;
  const Instant turn = std::max(free_at_, clock_.now());
  free_at_ = turn + Duration(static_cast<Duration::rep>(time));
  if (turn > clock_.now()) co_await sleep_until(clock_, turn);
}

Task<void> ForegroundGovernor::admit(std::size_t bytes) {
  pace_.set_wall(clock_.now(), clock_.wall());
  constexpr Duration review_interval = std::chrono::milliseconds(250);
  const std::uint64_t position = pace_.admitted();
  Instant turn = pace_.admit(clock_.now(), bytes);
  while (turn > clock_.now() + review_interval) {
    co_await sleep_until(clock_, clock_.now() + review_interval);
    turn = pace_.turn_of(clock_.now(), position);
  }
  // Also where there is nothing to wait for: others on the loop get their turn in between.
  co_await sleep_until(clock_, turn);
  current_work_class = WorkClass::background;
  if (queue_ != nullptr && !queue_->try_inline()) co_await queue_->turn();
}

}  // namespace ouro::kv
