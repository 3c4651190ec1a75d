// Who has something new?
#pragma once

#include "kv/feed/feed_source.hpp"
#include "kv/replica/part.hpp"

#include <cstdint>
#include <set>
#include <vector>

namespace ouro::kv {

/// Follows the activity of all members, this node's too, for the watches of one event loop: however
/// many there are, each member is asked once. Only while somebody listens. Borrows what it is
/// given.
class Pulse {
 public:
  Pulse(Collaborators with, FeedSource& source) : with_(with), source_(source) {}

  /// Its owner is woken when an arc has changed.
  class Listener {
   public:
    explicit Listener(Pulse& pulse);
    ~Listener();
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;

    /// The arcs that may have changed since the last call (at first: none), ascending.
    std::vector<ring::Arc> take();
    /// Until there is something to take, wake() or `deadline`.
    Task<void> wait(Instant deadline);
    void wake();

   private:
    friend class Pulse;
    Pulse& pulse_;
    std::unique_ptr<Timer> timer_;
    std::uint64_t taken_;
    bool woken_ = false;
  };

 private:
  void follow_all();
  Task<void> follow(NodeId node);
  Task<Result<Activity>> ask(NodeId node, ActivityOrder order);
  void changed(const std::vector<ring::Arc>& arcs);

  Collaborators with_;
  FeedSource& source_;
  std::set<Listener*> listeners_;
  std::set<NodeId> followed_;
  std::uint64_t count_ = 0;            // of reports
  std::vector<std::uint64_t> latest_;  // by arc: the report that told of it last
};

}  // namespace ouro::kv
