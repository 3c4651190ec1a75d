#include "kv/feed/subscription.hpp"

#include "base/check.hpp"

#include <utility>

namespace ouro::kv {

Subscription::Subscription(FeedContext& context, std::shared_ptr<BucketFollower> follower,
                           const std::string& prefix, Timer& timer)
    : context_(context),
      follower_(std::move(follower)),
      timer_(timer),
      entry_(follower_->subscribe(prefix, *this)),
      joined_(follower_->view()->ring().arc_count()) {}

// A read that the follower has begun may lack this watch's keys, or have an older state of a key
// than the client has seen. Every later read has all keys and a state that is at least as new.
bool Subscription::join(ring::Arc arc, const SharedClock& told) {
  check(!before_queue_ && !joined_[arc]);
  const SharedClock& followed = follower_->told(arc);
  if (follower_->is_reading(arc) || (told != followed && !told->covers(*followed))) return false;
  if (told != followed && *told != *followed) ahead_[arc] = told;
  joined_[arc] = true;
  return true;
}

void Subscription::deliver(const std::shared_ptr<const SharedChange>& change) {
  if (overflowed_ || !joined_[change->arc]) return;
  const auto ahead = ahead_.find(change->arc);
  if (ahead != ahead_.end() && ahead->second->covers(change->dots)) return;
  if (!before_queue_) {
    before_queue_ = follower_->position();
    timer_.wake();
  }
  // One event always fits, so that stalled clients do not send prompt ones to the replicas.
  overflowed_ =
      queue_.size() == queue_max || (!queue_.empty() && context_.queued_bytes > queued_bytes_max);
  if (overflowed_)
    queue_ = decltype(queue_)();
  else
    queue_.push_back(change);
}

Subscription::Taken Subscription::take() {
  Taken taken{std::exchange(queue_, {}), {}};
  if (std::exchange(overflowed_, false)) {
    for (ring::Arc arc = 0; arc < joined_.size(); ++arc)
      if (joined_[arc]) taken.left[arc] = told(arc);
    joined_.assign(joined_.size(), false);
    ahead_.clear();
  }
  before_queue_.reset();
  std::erase_if(ahead_, [this](const auto& entry) {
    return follower_->told(entry.first)->covers(*entry.second);
  });
  return taken;
}

void Subscription::describe(FeedCursor& cursor) const {
  for (ring::Arc arc = 0; arc < joined_.size(); ++arc)
    if (joined_[arc]) cursor.arcs.emplace_hint(cursor.arcs.end(), arc, *told(arc));
}

SharedClock Subscription::told(ring::Arc arc) const {
  const SharedClock& followed = before_queue_ ? (*before_queue_)[arc] : follower_->told(arc);
  const auto ahead = ahead_.find(arc);
  return ahead == ahead_.end() ? followed : united(followed, ahead->second);
}

}  // namespace ouro::kv
