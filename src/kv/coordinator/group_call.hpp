// A request to a peer for a group of writes, between sending it and its reply.
#pragma once

#include "kv/coordinator/pending_write.hpp"
#include "kv/flow/peer_watch.hpp"
#include "runtime/nursery.hpp"
#include "runtime/tracer.hpp"

#include <utility>

namespace ouro::kv::writing {

/// Owned by the callback that gets the reply.
struct GroupCall {
  GroupCall(const Nursery::Ticket& ticket, Group sent, OpenSpan opened, PeerWatch& watch,
            CallKind kind)
      : work(ticket),
        group(std::move(sent)),
        span(std::move(opened)),
        watched(watch, node_of(group), kind) {}

  Nursery::Ticket work;
  Group group;
  OpenSpan span;
  PeerWatch::Call watched;
};

}  // namespace ouro::kv::writing
