// Asks one node what it holds of a key.
#pragma once

#include "kv/wire/wire.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/peers.hpp"

#include <utility>

namespace ouro::kv {

/// Errors: those of Peers::call() and decode_fetch_reply().
inline Task<Result<FetchAnswer>> fetch_from(Peers& peers, NodeId node, FetchOrder order,
                                            Instant deadline) {
  Message request = encode(order);
  const Result<Message> reply =
      co_await peers.call(node, PeerLane::foreground, std::move(request), deadline);
  if (!reply) co_return reply.error();
  co_return decode_fetch_reply(*reply);
}

}  // namespace ouro::kv
