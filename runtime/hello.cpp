#include "runtime/hello.hpp"

#include "base/text.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace ouro {
namespace {

constexpr std::size_t loop_positions = 255;

std::string number(NodeId id) { return std::to_string(to_integer(id)); }

/// The consensus lane is a second foreground connection, which every release accepts.
PeerLane announced(PeerLane lane) {
  return lane == PeerLane::consensus ? PeerLane::foreground : lane;
}

}  // namespace

Hello hello_of(const PeerIdentity& own, PeerLane lane) {
  Hello hello;
  hello.cluster = own.cluster;
  hello.node = own.node;
  hello.boot = own.boot;
  hello.lane = announced(lane);
  return hello;
}

bool is_stranger(const Hello& hello) { return hello.cluster == 0 && hello.node == NodeId{0}; }

std::uint8_t loop_position(std::size_t index, std::size_t count) {
  return static_cast<std::uint8_t>(1 + (2 * index + 1) * loop_positions / (2 * count));
}

std::size_t loop_at(std::uint8_t position, std::size_t count) {
  return (2 * std::size_t{position} - 1) * count / (2 * loop_positions);
}

Hello refusal(const PeerIdentity& own, PeerLane lane) {
  Hello hello = hello_of(own, lane);
  hello.node = NodeId{0};
  return hello;
}

Status check_caller(const PeerIdentity& own, const Hello& caller) {
  if (is_stranger(caller)) return {};
  if (own.cluster == 0)
    return Error{ErrorCode::denied, "this node does not belong to a cluster yet"};
  if (caller.cluster != own.cluster)
    return Error{ErrorCode::denied, "node " + number(caller.node) + " belongs to cluster " +
                                        to_hex(caller.cluster) + ", this node to cluster " +
                                        to_hex(own.cluster)};
  if (caller.node == own.node || caller.node == NodeId{0})
    return Error{ErrorCode::denied, "a peer identifies as node " + number(caller.node) +
                                        ", which is this node's own id or is invalid"};
  return {};
}

Status check_answer(const PeerIdentity& own, const Hello& answer, NodeId expected, PeerLane lane) {
  const bool stranger = own.cluster == 0 && own.node == NodeId{0};
  if (!stranger && answer.cluster != own.cluster)
    return Error{ErrorCode::denied, "node " + number(answer.node) + " belongs to cluster " +
                                        to_hex(answer.cluster) + ", this node to cluster " +
                                        to_hex(own.cluster)};
  if (answer.node == NodeId{0} && stranger)
    return Error{ErrorCode::busy,
                 "the node has too many connections from non-members: try again later"};
  if (answer.node == NodeId{0})
    return Error{ErrorCode::denied,
                 "the peer rejected the connection: it does not know this node as a member"};
  if (!stranger && answer.node != expected)
    return Error{ErrorCode::denied, "node " + number(answer.node) + " responded where node " +
                                        number(expected) +
                                        " was expected: correct the address of one of them"};
  if (answer.lane != announced(lane))
    return Error{ErrorCode::corruption, "the peer responded for a different traffic class"};
  return {};
}

bool Admission::welcome(NodeId node) const {
  return !members_ || node == NodeId{0} || members_->contains(node);
}

Status Admission::check(const Hello& caller, std::size_t strangers) const {
  if (!welcome(caller.node))
    return Error{ErrorCode::denied, "node " + number(caller.node) + " is not a member"};
  if (!is_stranger(caller)) return {};
  if (caller.lane != PeerLane::control)
    return Error{ErrorCode::denied, "a non-member may only send control requests"};
  if (strangers >= stranger_connections_max)
    return Error{ErrorCode::busy, "too many non-members are connected"};
  return {};
}

bool stranger_may_ask(const Message& request) {
  return request.meta.size() <= stranger_meta_max && request.attachment_size() == 0;
}

}  // namespace ouro
