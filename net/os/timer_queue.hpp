// The deadlines and the ended waits of one event loop.
#pragma once

#include "base/work_class.hpp"
#include "runtime/clock.hpp"
#include "runtime/coroutine.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

namespace ouro::net {

/// Nearly every wait ends with wake() and not at its deadline. So a wait only enters a heap, and
/// one Asio timer is set for the earliest. Ended waits go to a ready queue, which one posted
/// handler runs. It is a service of the io_context, whose shutdown thus destroys the waiting
/// coroutines. For use on the context's one thread, except of() and make_timer().
class TimerQueue final : public asio::execution_context::service {
 public:
  using key_type = TimerQueue;
  static inline asio::execution_context::id id;

  /// `executor` is that of an io_context (checked).
  static TimerQueue& of(const asio::any_io_executor& executor);
  explicit TimerQueue(asio::io_context& context);

  std::unique_ptr<Timer> make_timer();

 private:
  class QueuedTimer;
  using Suspended = asio::async_result<asio::use_awaitable_t<>, void()>::handler_type;
  /// A coroutine, or a timer whose callback is due; neither if that was cancelled.
  struct Ready {
    std::optional<Suspended> task;
    QueuedTimer* timer = nullptr;
    WorkClass work_class = WorkClass::none;
  };

  void shutdown() override;

  void insert(QueuedTimer& timer, Instant due);
  void erase(QueuedTimer& timer);
  void sift(std::size_t index, QueuedTimer& timer);
  void arm();
  void expire();
  void make_ready(QueuedTimer& timer);
  void schedule();
  void run_ready();

  asio::io_context& context_;
  asio::steady_timer system_timer_;
  Instant armed_ = Instant::max();  // when system_timer_ fires; max: it does not
  std::vector<QueuedTimer*> heap_;
  std::vector<Ready> ready_;
  std::size_t ready_taken_ = 0;  // since the start: ready_[i] has the number ready_taken_ + i
  bool scheduled_ = false;       // run_ready() is posted or running
  bool shut_down_ = false;
};

}  // namespace ouro::net
