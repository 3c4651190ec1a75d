#include "runtime/semaphore.hpp"

#include "base/check.hpp"
#include "base/fair_queue.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <mutex>
#include <type_traits>

namespace ouro {

template <bool thread_safe>
struct BasicSemaphore<thread_safe>::State {
  struct NoMutex {
    void lock() {}
    void unlock() {}
  };

  State(std::size_t units, std::size_t waiters) : capacity(units), waiters_max(waiters) {}

  bool try_take(std::size_t units) {
    if (!queue.empty() || used + units > capacity) return false;
    used += units;
    return true;
  }

  void give_back(std::size_t units) {
    check(units <= used);
    used -= units;
    grant_waiters();
  }

  void grant_waiters() {
    while (!queue.empty() && used + queue.front()->units <= capacity) {
      Waiter& next = *queue.pop().second;
      queue.charge(next.of, Duration(static_cast<Duration::rep>(next.units)));
      used += next.units;
      next.granted = true;
      // On a loop that has ended, the callback may destroy the waiter.
      if (next.on_granted) std::exchange(next.on_granted, nullptr)();
    }
  }

  /// A full queue still takes a class that has less than half of an equal share of it.
  bool may_wait(WorkClass of) const {
    if (queue.size() < waiters_max) return true;
    return queue.size() / 2 < waiters_max && 2 * queue.size(of) * queue.classes() < waiters_max;
  }

  const std::size_t capacity;
  const std::size_t waiters_max;
  std::conditional_t<thread_safe, std::mutex, NoMutex> mutex;  // guards the rest, and all waiters
  std::size_t used = 0;
  FairQueue<Waiter*> queue{Duration(1)};  // its cost is a unit, and an idle class wins a tie
};

template <bool thread_safe>
auto BasicSemaphore<thread_safe>::Permit::operator=(Permit&& other) noexcept -> Permit& {
  if (this == &other) return *this;
  release();
  state_ = std::move(other.state_);
  waiter_ = std::move(other.waiter_);
  units_ = other.units_;
  return *this;
}

template <bool thread_safe>
bool BasicSemaphore<thread_safe>::Permit::has_left_queue() const {
  const std::lock_guard lock(state_->mutex);
  return waiter_->granted;
}

template <bool thread_safe>
bool BasicSemaphore<thread_safe>::Permit::try_resize(std::size_t units) {
  if (!granted()) return false;
  const std::lock_guard lock(state_->mutex);
  if (units > units_ && !state_->try_take(units - units_)) return false;
  const std::size_t before = std::exchange(units_, units);
  if (units < before) state_->give_back(before - units);
  return true;
}

template <bool thread_safe>
void BasicSemaphore<thread_safe>::Permit::detach() {
  {
    const std::lock_guard lock(state_->mutex);
    const bool queued = waiter_ && !waiter_->granted;
    if (queued) state_->queue.erase(waiter_->of, WorkStage::fresh, waiter_.get());
    state_->give_back(queued ? 0 : units_);  // a waiter may have held up smaller ones
  }
  waiter_.reset();
  state_.reset();
  units_ = 0;
}

template <bool thread_safe>
BasicSemaphore<thread_safe>::BasicSemaphore(std::size_t capacity, std::size_t waiters_max)
    : state_(std::make_shared<State>(capacity, waiters_max)) {}

template <bool thread_safe>
auto BasicSemaphore<thread_safe>::try_acquire(std::size_t units) const -> Permit {
  units = std::min(units, state_->capacity);
  const std::lock_guard lock(state_->mutex);
  if (!state_->try_take(units)) return {};
  return {state_, units};
}

template <bool thread_safe>
auto BasicSemaphore<thread_safe>::acquire(Clock& clock, std::size_t units, Instant deadline) const
    -> Task<Permit> {
  Permit permit = try_acquire(units);
  if (permit.granted()) co_return permit;
  const std::shared_ptr<Timer> timer = clock.make_timer();
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  std::function<void()> wake = [weak = std::weak_ptr(timer)] {
    if (const std::shared_ptr<Timer> waiting = weak.lock()) waiting->wake();
  };
  if constexpr (thread_safe) wake = [executor, wake] { post_to(executor, wake); };
  permit = enqueue(units, std::move(wake));
  if (!permit.state_) co_return permit;
  while (!permit.granted() && clock.now() < deadline) co_await timer->wait_until(deadline);
  if (!permit.granted()) permit.release();
  co_return permit;
}

template <bool thread_safe>
auto BasicSemaphore<thread_safe>::enqueue(std::size_t units, std::function<void()> on_granted) const
    -> Permit {
  units = std::min(units, state_->capacity);
  const std::lock_guard lock(state_->mutex);
  if (state_->try_take(units)) return {state_, units};
  if (!state_->may_wait(current_work_class)) return {};
  auto waiter = std::make_unique<Waiter>();
  waiter->units = units;
  state_->queue.push(waiter->of, WorkStage::fresh, waiter.get());
  state_->grant_waiters();  // it may have become the next waiter
  if (!waiter->granted) waiter->on_granted = std::move(on_granted);
  Permit permit(state_, units);
  permit.waiter_ = std::move(waiter);
  return permit;
}

template <bool thread_safe>
auto BasicSemaphore<thread_safe>::consume(std::size_t units) const -> Permit {
  const std::lock_guard lock(state_->mutex);
  state_->used += units;
  return {state_, units};
}

template <bool thread_safe>
std::size_t BasicSemaphore<thread_safe>::capacity() const {
  return state_->capacity;
}

template <bool thread_safe>
std::size_t BasicSemaphore<thread_safe>::used() const {
  const std::lock_guard lock(state_->mutex);
  return state_->used;
}

template <bool thread_safe>
std::size_t BasicSemaphore<thread_safe>::waiting() const {
  const std::lock_guard lock(state_->mutex);
  return state_->queue.size();
}

template class BasicSemaphore<true>;
template class BasicSemaphore<false>;

}  // namespace ouro
