// The part of one watch that its bucket's follower serves.
#pragma once

#include "kv/feed/bucket_follower.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::kv {

/// Queues the follower's changes for the arcs that it has joined. While the watch keeps up, its
/// position in those arcs is the follower's, and it stores no clocks. For use on the context's
/// loop.
class Subscription final : public FeedSubscriber {
 public:
  static constexpr std::size_t queue_max = 4096;
  /// For the queues of all subscriptions of a loop together.
  static constexpr std::size_t queued_bytes_max = std::size_t{64} << 20;

  /// Wakes `timer`, which outlives it, when there is something to take or the follower alerts it.
  Subscription(FeedContext& context, std::shared_ptr<BucketFollower> follower,
               const std::string& prefix, Timer& timer);
  ~Subscription() override { follower_->unsubscribe(entry_); }
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;

  BucketFollower& follower() const { return *follower_; }

  /// Takes over an arc in which the client knows `told`. False if the client would miss a change,
  /// or get an older state of a key after a newer one. The queue must be empty.
  bool join(ring::Arc arc, const SharedClock& told);

  struct Taken {
    std::vector<std::shared_ptr<const SharedChange>> changes;
    /// If the queue has overflowed, there are no changes. All arcs are left instead, and these are
    /// the clocks from which the watch must read them.
    std::map<ring::Arc, SharedClock> left;
  };
  /// Empties the queue.
  Taken take();

  /// Writes the position of the joined arcs, before the queue, into `cursor`.
  void describe(FeedCursor& cursor) const;
  /// Whether that position is the follower's.
  bool is_level() const { return !before_queue_ && ahead_.empty(); }

 private:
  void deliver(const std::shared_ptr<const SharedChange>& change) override;
  void alert() override { timer_.wake(); }
  SharedClock told(ring::Arc arc) const;

  FeedContext& context_;
  const std::shared_ptr<BucketFollower> follower_;
  Timer& timer_;
  const BucketFollower::Entry entry_;
  std::vector<bool> joined_;                // by arc
  std::map<ring::Arc, SharedClock> ahead_;  // where the client knew more than the follower
  std::vector<std::shared_ptr<const SharedChange>> queue_;
  std::shared_ptr<const ArcClocks> before_queue_;  // null while nothing is queued or dropped
  bool overflowed_ = false;
};

}  // namespace ouro::kv
