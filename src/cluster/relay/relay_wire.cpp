#include "cluster/relay/relay_wire.hpp"

#include "base/coding.hpp"

#include <cstddef>
#include <string_view>

namespace ouro::cluster {
namespace {

constexpr std::size_t relay_trailer_size = 8;

}  // namespace

Message wrap(Message request, RelayKind kind, NodeId node, PeerLane lane) {
  put_fixed(request.meta, to_integer(node));
  put_fixed(request.meta, request.kind);
  put_fixed(request.meta, static_cast<std::uint8_t>(lane));
  put_fixed(request.meta, static_cast<std::uint8_t>(request.parks));
  request.kind = kind_of(kind);
  return request;
}

std::optional<RelayTrailer> trailer_of(const Message& message) {
  if (!is_wrapped(message.kind) || message.meta.size() < relay_trailer_size) return std::nullopt;
  Reader reader(std::string_view(message.meta).substr(message.meta.size() - relay_trailer_size));
  const NodeId node{reader.fixed<std::uint32_t>()};
  const auto kind = reader.fixed<std::uint16_t>();
  const auto lane = reader.fixed<std::uint8_t>();
  const auto parks = reader.fixed<std::uint8_t>();
  if (node == NodeId{} || is_wrapped(kind) || lane >= peer_lane_count || parks > 1)
    return std::nullopt;
  return RelayTrailer{node, kind, static_cast<PeerLane>(lane), parks == 1};
}

Message unwrap(Message message, const RelayTrailer& trailer) {
  message.meta.resize(message.meta.size() - relay_trailer_size);
  message.kind = trailer.kind;
  message.parks = trailer.parks;
  return message;
}

}  // namespace ouro::cluster
