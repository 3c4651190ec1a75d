#include "sim/clock.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sim {
namespace {

constexpr std::int64_t wall_at_start_us = 1'700'000'000'000'000;  // November 2023

WallTime to_wall(std::int64_t nanoseconds) {
  return static_cast<WallTime>(std::max<std::int64_t>(0, wall_at_start_us + nanoseconds / 1000));
}

}  // namespace

class SimTimer final : public Timer {
 public:
  explicit SimTimer(const SimClock& clock) : clock_(clock) {}
  ~SimTimer() override { cancel(); }
  SimTimer(const SimTimer&) = delete;
  SimTimer& operator=(const SimTimer&) = delete;

  Task<void> wait_until(Instant due) override {
    return asio::async_initiate<const asio::use_awaitable_t<>, void()>(
        [this, due](auto waiter) {
          ticket_ = clock_.scheduler_.add(clock_.life_, clock_.to_world(due), std::move(waiter));
        },
        asio::use_awaitable);
  }

  void call_at(Instant due, std::move_only_function<void()> done) override {
    cancel();
    auto callback = std::make_shared<std::move_only_function<void()>>(std::move(done));
    callback_ = callback;
    Scheduler::Handler handler([owned = std::move(callback)] {
      if (std::move_only_function<void()> call = std::move(*owned)) call();
    });
    ticket_ = clock_.scheduler_.add(clock_.life_, clock_.to_world(due), std::move(handler));
  }

  void wake() override { clock_.scheduler_.hasten(ticket_); }

 private:
  void cancel() {
    const auto callback = callback_.lock();
    if (!callback || !*callback) return;
    *callback = {};
    wake();  // so that the agenda does not fill with cancelled entries
  }

  std::weak_ptr<std::move_only_function<void()>>
      callback_;  // the agenda owns it, so a kill destroys it
  const SimClock& clock_;
  Scheduler::Ticket ticket_;
};

WallTime WallClock::now() const {
  const std::int64_t now = scheduler_.now().time_since_epoch().count();
  const std::int64_t drifting = (scheduler_.now() - drift_since_).count();
  return to_wall(now + offset_ + drifting / 1'000'000 * drift_ppm_);
}

void WallClock::set_drift(std::int64_t ppm) {
  offset_ += (scheduler_.now() - drift_since_).count() / 1'000'000 * drift_ppm_;
  drift_since_ = scheduler_.now();
  drift_ppm_ = ppm;
}

WallTime SimClock::wall() const {
  return wall_ ? wall_->now() : to_wall(scheduler_.now().time_since_epoch().count());
}

Instant SimClock::to_world(Instant local) const {
  if (local <= now()) return scheduler_.now();
  return local == Instant::max() ? local : local - origin_;
}

std::unique_ptr<Timer> SimClock::make_timer() { return std::make_unique<SimTimer>(*this); }

}  // namespace ouro::sim
