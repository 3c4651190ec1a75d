// Binds the type of a peer request to the type of its response and to their encodings.
//
// A request declares its response in a static member, which one source file defines:
//
//   struct OpenOrder {
//     static const Rpc<OpenOrder, struct Opened> rpc;
//     ...
//
// cluster/call.hpp sends and serves requests.
#pragma once

#include "base/result.hpp"
#include "runtime/message_kinds.hpp"

#include <cstdint>

namespace ouro::cluster {

/// The functions are pointers so that each is compiled once, beside the description of its fields.
template <class Encoded, class Decoded>
struct MessageCodec {
  constexpr MessageCodec(KindOfMessage auto of, Message (*encoder)(const Encoded&),
                         Result<Decoded> (*decoder)(const Message&))
      : kind(static_cast<std::uint16_t>(of)), encode(encoder), decode(decoder) {}

  std::uint16_t kind;
  Message (*encode)(const Encoded&);
  Result<Decoded> (*decode)(const Message&);
};

/// The refusal of Rpc::if_malformed. Only requests of the layer kv set that;
/// this layer's own MessageKind::refused has another number.
constexpr auto refusal_kind = kv::MessageKind::refused;

/// The response to a request that does not decode: the decoder's error, or refusal_kind.
enum class IfMalformed : std::uint8_t { report, refuse };

/// `Value` is void if the response is only a status.
template <class Request, class Value>
struct Rpc {
  using Response = Result<Value>;

  MessageCodec<Request, Request> request;
  MessageCodec<Response, Value> response;
  IfMalformed if_malformed = IfMalformed::report;
};

template <class Request>
using ResponseTo = typename decltype(Request::rpc)::Response;

template <class Request>
concept PeerRequest = requires {
  typename ResponseTo<Request>;
};

template <PeerRequest... Requests>
bool is_kind_of(std::uint16_t kind) {
  return ((kind == Requests::rpc.request.kind) || ...);
}

template <PeerRequest Request>
Message encode(const Request& request) {
  return Request::rpc.request.encode(request);
}

/// Error corruption, also for another kind.
template <PeerRequest Request>
Result<Request> decode(const Message& message) {
  return Request::rpc.request.decode(message);
}

template <PeerRequest Request>
Message encode_reply(const ResponseTo<Request>& response) {
  return Request::rpc.response.encode(response);
}

/// Errors: the one that the peer returned; corruption.
template <PeerRequest Request>
ResponseTo<Request> decode_reply(const Message& message) {
  return Request::rpc.response.decode(message);
}

}  // namespace ouro::cluster
