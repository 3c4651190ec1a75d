#include "client/sdk/limiter.hpp"

namespace ouro::sdk {

std::optional<Limiter::Permit> Limiter::acquire(TimePoint deadline) {
  std::unique_lock guard(mutex_);
  if (!owner_.is_current()) {
    owner_ = OwningProcess();
    used_ = 0;
    waiters_.clear();
  }
  if (used_ < capacity_) {
    ++used_;
    return Permit(this);
  }
  Waiter waiter;
  const auto place = waiters_.insert(waiters_.end(), &waiter);
  if (waiter.woken.wait_until(guard, deadline, [&waiter] { return waiter.granted; }))
    return Permit(this);
  waiters_.erase(place);
  return std::nullopt;
}

void Limiter::release() {
  const std::lock_guard guard(mutex_);
  if (waiters_.empty()) {
    --used_;
    return;
  }
  // The permit passes directly, so that a new request cannot overtake the waiter.
  waiters_.front()->granted = true;
  waiters_.front()->woken.notify_one();
  waiters_.pop_front();
}

}  // namespace ouro::sdk
