// The real clocks: steady time to wait by, the system's clock for people and stamps.
#pragma once

#include "runtime/clock.hpp"

#include <boost/asio/any_io_executor.hpp>

namespace ouro::net {

class TimerQueue;

/// now() and wall() may be called from any thread; the timers belong to `executor`'s thread. All
/// timers of a loop share one heap of deadlines, one system timer and one queue of ended waits.
class IoClock final : public Clock {
 public:
  explicit IoClock(const asio::any_io_executor& executor);

  Instant now() const override;
  WallTime wall() const override;
  std::unique_ptr<Timer> make_timer() override;

 private:
  TimerQueue& timers_;
};

}  // namespace ouro::net
