#include "strong/leader/hold_queue.hpp"

#include "strong/leader/ownership.hpp"

#include <utility>

namespace ouro::strong {

HoldId HoldQueue::acquire(Claims claims, Instant deadline,
                          std::move_only_function<void(bool)> done) {
  const HoldId id = table_.add(std::move(claims));
  waiters_.emplace(id, Waiter{deadline, std::move(done)});
  if (table_.granted(id)) notify(id);
  return id;
}

void HoldQueue::release(HoldId id) {
  waiters_.erase(id);
  for (const HoldId granted : table_.remove(id)) notify(granted);
  for (Barrier& barrier : barriers_) barrier.writers.erase(id);
  end_barriers(Instant::min());
}

void HoldQueue::refuse(HoldId id) {
  const auto waiter = waiters_.find(id);
  if (waiter != waiters_.end() && waiter->second.deadline != Instant::max()) notify(id);
}

void HoldQueue::after_writers(const engine::Range& rows, Instant deadline,
                              std::move_only_function<void(bool)> done) {
  barriers_.push_back({table_.writers_in(rows), {deadline, std::move(done)}});
  end_barriers(Instant::min());
}

void HoldQueue::end_barriers(Instant now) {
  barriers_.remove_if([this, now](Barrier& barrier) {
    const bool ended = barrier.writers.empty();
    if (!ended && barrier.waiter.deadline > now) return false;
    effects_.defer([ended, done = std::move(barrier.waiter.done)]() mutable { done(ended); });
    return true;
  });
}

void HoldQueue::tick(Instant now) {
  for (const auto& [id, waiter] : waiters_)
    if (waiter.deadline <= now) notify(id);
  end_barriers(now);
}

void HoldQueue::notify(HoldId id) {
  effects_.defer([this, id] {
    auto waiter = waiters_.extract(id);
    if (!waiter.empty()) waiter.mapped().done(table_.granted(id));
  });
}

Failure holds_timed_out() {
  return {FailureCode::key_busy,
          "a transaction held a key until the timeout; retry, and check that every shard of the "
          "bucket has a leader"};
}

Failure holds_not_granted(Instant now, Instant deadline) {
  return now < deadline ? shard_splitting() : holds_timed_out();
}

}  // namespace ouro::strong
