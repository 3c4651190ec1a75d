// A call that carries much data, and so times out on silence instead of duration.
#pragma once

#include "runtime/peers.hpp"

#include <chrono>
#include <functional>

namespace ouro {

constexpr Duration bulk_cancel_interval = std::chrono::milliseconds(250);

struct BulkCall {
  NodeId peer{};
  PeerLane lane = PeerLane::bulk;
  /// See Message::idle_timeout. It is also the time that the peer's handler gets.
  Duration idle_timeout{};
  /// Required, because the call has no deadline. Polled every bulk_cancel_interval.
  std::function<bool()> cancelled;
};

/// Sets Message::idle_timeout, rounded up into its range.
void set_idle_timeout(Message& request, Duration timeout);

/// As Peers::call(). The error closed means that the call was cancelled; the request may still be
/// delivered. `peers` and `clock` belong to the caller's loop.
Task<Result<Message>> call_bulk(Peers& peers, Clock& clock, BulkCall call, Message request);

}  // namespace ouro
