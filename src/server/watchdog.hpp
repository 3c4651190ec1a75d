// Runs an action if a scope does not end in time.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <thread>
#include <utility>

namespace ouro::server {

/// Calls `on_timeout` on a thread of its own unless it is destroyed within `timeout`. It does not
/// depend on an event loop, so it also fires when one is stuck.
class Watchdog {
 public:
  Watchdog(std::chrono::nanoseconds timeout, std::function<void()> on_timeout)
      : thread_([timeout, action = std::move(on_timeout), disarmed = disarm_.get_future()] {
          if (disarmed.wait_for(timeout) == std::future_status::timeout) action();
        }) {}
  ~Watchdog() {
    disarm_.set_value();
    thread_.join();
  }
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

 private:
  std::promise<void> disarm_;
  std::thread thread_;
};

}  // namespace ouro::server
