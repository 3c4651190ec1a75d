// Holds back bulk requests to other regions while their link is over its rate.
#pragma once

#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <deque>
#include <memory>

namespace ouro::cluster {

/// The transport charges requests and responses to the link, and this gate delays the next request
/// until the rate covers them. Waiting before a request instead of slowing down its response means
/// that no bytes cross the link for a caller that has timed out. For use on one loop.
class BulkGate {
 public:
  static constexpr std::size_t waiting_max = 1024;

  /// `loop` outlives this, and its peers send the requests.
  explicit BulkGate(Loop& loop);

  /// As Peers::send() on the bulk lane. Error busy if `waiting_max` requests wait already, or if
  /// the rate does not admit the request within the first half of its time.
  void send(NodeId peer, std::shared_ptr<RegionLink> link, Message request, Instant deadline,
            Peers::Done done);

  /// Fails the waiting requests with the error busy.
  Task<void> close();

 private:
  struct Waiting {
    NodeId peer{};
    std::shared_ptr<RegionLink> link;
    Message request;
    Instant give_up_at;
    Instant deadline;
    Peers::Done done;
  };

  Task<void> release();
  void release_due();
  void reject(Peers::Done done);

  Loop& loop_;
  std::deque<Waiting> waiting_;  // release() runs exactly while it is not empty
  bool closing_ = false;
  Nursery nursery_;  // last: its task uses the members above
};

}  // namespace ouro::cluster
