// Sends and serves the typed requests of cluster/rpc.hpp. For source files only: it has coroutines.
#pragma once

#include "cluster/rpc.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/peers.hpp"

#include <utility>

namespace ouro::cluster {

/// Awaits a Message or a Result<Message>, and decodes it. Errors: the task's and decode_reply()'s.
template <PeerRequest Request, class Raw>
Task<ResponseTo<Request>> response_to(Task<Raw> exchange) {
  const Result<Message> reply = co_await std::move(exchange);
  if (!reply) co_return reply.error();
  co_return decode_reply<Request>(*reply);
}

/// Encodes `request` at once, so it need not outlive the task. Errors: those of Peers::send() and
/// decode_reply().
template <PeerRequest Request>
Task<ResponseTo<Request>> call(Peers& peers, NodeId node, PeerLane lane, const Request& request,
                               Instant deadline) {
  return response_to<Request>(peers.call(node, lane, encode(request), deadline));
}

/// The same through call_bulk().
template <PeerRequest Request>
Task<ResponseTo<Request>> call(Peers& peers, Clock& clock, const BulkCall& bulk,
                               const Request& request) {
  return response_to<Request>(call_bulk(peers, clock, bulk, encode(request)));
}

/// Decodes `message`, awaits `handler(request, extra...)` and encodes its result.
template <PeerRequest Request, class Handler, class... Extra>
Task<Message> serve(Message message, Handler handler, Extra... extra) {
  Result<Request> request = decode<Request>(message);
  if (!request && Request::rpc.if_malformed == IfMalformed::refuse)
    co_return make_message(refusal_kind);
  if (!request) co_return encode_reply<Request>(request.error());
  auto handling = handler(std::move(*request), extra...);
  const ResponseTo<Request> response = co_await std::move(handling);
  co_return encode_reply<Request>(response);
}

}  // namespace ouro::cluster
