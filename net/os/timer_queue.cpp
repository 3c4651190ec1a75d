#include "net/os/timer_queue.hpp"

#include "base/check.hpp"

#include <boost/asio/post.hpp>

#include <chrono>
#include <iterator>
#include <utility>

namespace ouro::net {
namespace {

/// Work that ready work makes ready runs in the same turn, but only so often: sockets must be
/// served too.
constexpr unsigned ready_rounds_max = 4;

}  // namespace

class TimerQueue::QueuedTimer final : public Timer {
 public:
  explicit QueuedTimer(TimerQueue& queue) : queue_(queue) {}
  ~QueuedTimer() override { end_wait(); }
  QueuedTimer(const QueuedTimer&) = delete;
  QueuedTimer& operator=(const QueuedTimer&) = delete;

  Task<void> wait_until(Instant until) override {
    auto suspend = [this, until](Suspended waiter) {
      end_wait();
      if (queue_.shut_down_) return;
      work_class = current_work_class;
      task.emplace(std::move(waiter));
      queue_.insert(*this, until);
    };
    return asio::async_initiate<const asio::use_awaitable_t<>, void()>(suspend,
                                                                       asio::use_awaitable);
  }

  void call_at(Instant until, std::move_only_function<void()> done) override {
    end_wait();
    if (queue_.shut_down_) return;
    work_class = current_work_class;
    callback = std::move(done);
    if (until == Instant::min())
      queue_.make_ready(*this);
    else
      queue_.insert(*this, until);
  }

  void wake() override {
    if (heap_index == none) return;
    queue_.erase(*this);
    queue_.make_ready(*this);
  }

  static constexpr std::size_t none = static_cast<std::size_t>(-1);
  Instant due;
  WorkClass work_class = WorkClass::none;
  std::size_t heap_index = none;
  std::size_t ready_number = none;  ///< While the callback is in the ready queue.
  std::optional<Suspended> task;
  std::move_only_function<void()> callback;

 private:
  /// A waiting coroutine is resumed, and a callback is dropped.
  void end_wait() {
    if (task) return wake();
    if (heap_index != none) queue_.erase(*this);
    if (ready_number != none)
      queue_.ready_[std::exchange(ready_number, none) - queue_.ready_taken_].timer = nullptr;
  }

  TimerQueue& queue_;
};

TimerQueue& TimerQueue::of(const asio::any_io_executor& executor) {
  const auto* const target = executor.target<asio::io_context::executor_type>();
  check(target != nullptr);
  return asio::use_service<TimerQueue>(target->context());
}

TimerQueue::TimerQueue(asio::io_context& context)
    : service(context), context_(context), system_timer_(context) {}

std::unique_ptr<Timer> TimerQueue::make_timer() { return std::make_unique<QueuedTimer>(*this); }

// Destroying a waiter may destroy any timer, so each is unlinked first.
void TimerQueue::shutdown() {
  shut_down_ = true;
  std::vector<Ready> tasks = std::exchange(ready_, {});
  std::vector<std::move_only_function<void()>> callbacks;
  for (const Ready& ready : tasks) {
    if (ready.timer == nullptr) continue;
    ready.timer->ready_number = QueuedTimer::none;
    callbacks.push_back(std::move(ready.timer->callback));
  }
  for (QueuedTimer* const timer : std::exchange(heap_, {})) {
    timer->heap_index = QueuedTimer::none;
    if (timer->task) tasks.emplace_back().task.emplace(std::move(*timer->task));
    timer->task.reset();
    callbacks.push_back(std::move(timer->callback));
  }
}

void TimerQueue::insert(QueuedTimer& timer, Instant due) {
  timer.due = due;
  heap_.push_back(&timer);
  sift(heap_.size() - 1, timer);
  if (due < armed_) arm();
}

void TimerQueue::erase(QueuedTimer& timer) {
  const std::size_t index = std::exchange(timer.heap_index, QueuedTimer::none);
  QueuedTimer& last = *heap_.back();
  heap_.pop_back();
  if (index < heap_.size()) sift(index, last);
  // Firing early is harmless, but must not keep an io_context running that has nothing to wait for.
  if (armed_ != Instant::max() && (heap_.empty() || heap_.front()->due == Instant::max())) arm();
}

/// Puts `timer` in the place `index` of the heap, or above or below it.
void TimerQueue::sift(std::size_t index, QueuedTimer& timer) {
  const auto move_here = [this, &index](std::size_t from) {
    heap_[index] = heap_[from];
    heap_[index]->heap_index = index;
    index = from;
  };
  while (index > 0 && timer.due < heap_[(index - 1) / 2]->due) move_here((index - 1) / 2);
  for (std::size_t child = 2 * index + 1; child < heap_.size(); child = 2 * index + 1) {
    if (child + 1 < heap_.size() && heap_[child + 1]->due < heap_[child]->due) ++child;
    if (timer.due <= heap_[child]->due) break;
    move_here(child);
  }
  heap_[index] = &timer;
  timer.heap_index = index;
}

void TimerQueue::arm() {
  armed_ = heap_.empty() ? Instant::max() : heap_.front()->due;
  if (armed_ == Instant::max()) {
    system_timer_.cancel();
    return;
  }
  system_timer_.expires_at(std::chrono::steady_clock::time_point(armed_.time_since_epoch()));
  system_timer_.async_wait([this](const boost::system::error_code& cancelled) {
    if (!cancelled) expire();
  });
}

void TimerQueue::expire() {
  const Instant now(std::chrono::steady_clock::now().time_since_epoch());
  const bool posted = std::exchange(scheduled_, true);
  armed_ = Instant::max();
  while (!heap_.empty() && heap_.front()->due <= now) heap_.front()->wake();
  arm();
  if (!posted) run_ready();
}

void TimerQueue::make_ready(QueuedTimer& timer) {
  Ready& ready = ready_.emplace_back();
  ready.work_class = timer.work_class;
  if (timer.task) {
    ready.task.emplace(std::move(*timer.task));
    timer.task.reset();
  } else {
    ready.timer = &timer;
    timer.ready_number = ready_taken_ + ready_.size() - 1;
  }
  if (!scheduled_) schedule();
}

void TimerQueue::schedule() {
  scheduled_ = true;
  asio::post(context_, [this] { run_ready(); });
}

void TimerQueue::run_ready() {
  std::size_t next = 0;
  for (unsigned round = 0; round < ready_rounds_max && next < ready_.size(); ++round) {
    for (const std::size_t end = ready_.size(); next < end; ++next) {
      const WorkScope scope(ready_[next].work_class);
      if (QueuedTimer* const timer = std::exchange(ready_[next].timer, nullptr)) {
        timer->ready_number = QueuedTimer::none;
        std::move_only_function<void()> callback =
            std::move(timer->callback);  // it may destroy the timer
        callback();
      } else if (std::optional<Suspended>& task = ready_[next].task) {
        Suspended resume(std::move(*task));  // it may move the queue
        task.reset();
        resume();
      }
    }
  }
  // Asio's handlers cannot be assigned, so erase() is not available.
  std::vector<Ready> rest(
      std::make_move_iterator(ready_.begin() + static_cast<std::ptrdiff_t>(next)),
      std::make_move_iterator(ready_.end()));
  ready_taken_ += next;
  ready_.clear();
  scheduled_ = false;
  if (rest.empty()) return;
  ready_.swap(rest);
  schedule();
}

}  // namespace ouro::net
