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

  /// Wakes `timer`, which outlives it, when an arc has changed.
  class Listener {
   public:
    Listener(Pulse& pulse, Timer& timer);
    ~Listener();
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;

    /// The arcs that may have changed since the last call (at first: none), ascending.
    std::vector<ring::Arc> take();

   private:
    Pulse& pulse_;
    std::list<Timer*>::iterator entry_;
    std::uint64_t taken_;
  };

  /// The members that have been asked since before `time` and have not responded after it.
  std::set<NodeId> silent_since(Instant time) const;

 private:
  void follow_all();
  bool is_followed(NodeId node);
  Task<void> follow(NodeId node);
  Task<Result<Activity>> ask(NodeId node, ActivityOrder order);
  void changed(const std::vector<ring::Arc>& arcs);

  Collaborators with_;
  FeedSource& source_;
  std::list<Timer*> listeners_;
  std::optional<Epoch> regions_epoch_;   // of the view that `regions_` was derived from
  std::set<cluster::RegionId> regions_;  // whose members are followed
  std::map<NodeId, Instant> heard_;      // the followed members, and when each last responded
  std::uint64_t count_ = 0;              // of reports
  std::vector<std::uint64_t> latest_;    // by arc: the report that told of it last
};

}  // namespace ouro::kv
