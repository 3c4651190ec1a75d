// Who has something new?
#pragma once

#include "kv/feed/feed_source.hpp"
#include "kv/replica/part.hpp"

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace ouro::kv {

/// Follows the activity of all members, this node's too, for the watches of one event loop: however
/// many there are, each member is asked once. Only while somebody listens. Another region is
/// followed only if it serves a watched bucket for this one. Borrows what it is given.
class Pulse {
 public:
  Pulse(Collaborators with, FeedSource& source) : with_(with), source_(source) {}

  /// Wakes `timer`, which outlives it, when an arc has changed. With a `tag`, it does so only when
  /// such a bucket may have been written.
  class Listener {
   public:
    Listener(Pulse& pulse, Timer& timer, std::optional<BucketTag> tag);
    ~Listener();
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;

    /// The arcs that may have changed and were not taken yet (at first: none), ascending. Empty
    /// unless it was woken since they were last taken.
    std::vector<ring::Arc> take();
    /// The same, but only if it was not woken since the previous call of this function.
    std::vector<ring::Arc> take_if_idle();

   private:
    friend class Pulse;
    std::vector<ring::Arc> take_all();

    Pulse& pulse_;
    Timer& timer_;
    const std::optional<BucketTag> tag_;
    std::list<Listener*>::iterator entry_;
    std::uint64_t taken_;
    bool woken_ = false;
    bool idle_ = true;
  };

  /// The members that have been asked since before `time` and have not responded after it.
  std::set<NodeId> silent_since(Instant time) const;

 private:
  void follow_all();
  bool is_followed(NodeId node);
  Task<void> follow(NodeId node);
  Task<Result<Activity>> ask(NodeId node, ActivityOrder order);
  void changed(const Activity& activity);

  Collaborators with_;
  FeedSource& source_;
  std::list<Listener*> listeners_;
  std::optional<Epoch> regions_epoch_;   // of the view that `regions_` was derived from
  std::set<cluster::RegionId> regions_;  // whose members are followed
  std::map<NodeId, Instant> heard_;      // the followed members, and when each last responded
  std::uint64_t count_ = 0;              // of reports
  std::vector<std::uint64_t> latest_;    // by arc: the report that told of it last
};

}  // namespace ouro::kv
