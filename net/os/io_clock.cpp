#include "net/os/io_clock.hpp"

#include "net/os/timer_queue.hpp"

namespace ouro::net {

IoClock::IoClock(const asio::any_io_executor& executor) : timers_(TimerQueue::of(executor)) {}

Instant IoClock::now() const {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

WallTime IoClock::wall() const {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<WallTime>(
      std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count());
}

std::unique_ptr<Timer> IoClock::make_timer() { return timers_.make_timer(); }

}  // namespace ouro::net
