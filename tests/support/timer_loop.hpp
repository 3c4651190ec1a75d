// A simulated event loop for code that needs only an executor, a clock and optionally peers.
#pragma once

#include "base/check.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/loop_queue.hpp"
#include "runtime/worker_registry.hpp"
#include "runtime/world.hpp"

#include <utility>

namespace ouro {

class TimerLoop final : public Loop {
 public:
  TimerLoop(asio::any_io_executor executor, Clock& clock, Peers* peers = nullptr)
      : executor_(std::move(executor)), clock_(clock), peers_(peers) {}

  asio::any_io_executor executor() override { return executor_; }
  Clock& clock() override { return clock_; }
  Peers& peers() override {
    check(peers_ != nullptr);
    return *peers_;
  }
  Random& random() override { check_failed(__FILE__, __LINE__); }
  LoopQueue& queue() override { return queue_; }
  WorkerRegistry& workers() override { return workers_; }

 private:
  asio::any_io_executor executor_;
  Clock& clock_;
  Peers* peers_;
  LoopQueue queue_{executor_, clock_};
  WorkerRegistry workers_;
};

}  // namespace ouro
