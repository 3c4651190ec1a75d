// What one node says to another.
#pragma once

#include "base/shared_bytes.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro {

/// A request or its answer: small metadata (a serialised protobuf message, whose meaning `kind`
/// tells) and bulk bytes that are carried beside it and never copied into it.
struct Message {
  std::uint16_t kind = 0;
  std::string meta;
  std::vector<SharedBytes> attachment;  ///< Sent as one; a received message has none or one piece.
  /// Set by the sender of a request that waits for an event instead of working, such as a long
  /// poll. Such calls have a budget of their own. The flag is not sent; see PeerHandler::parks().
  bool parks = false;
  /// If not zero, the call outlasts its deadline while its data moves, and times out after this
  /// long without progress (runtime/idle_timeout.hpp). The time until the deadline is then what the
  /// peer's handler gets from the request's arrival on. Not sent.
  std::chrono::duration<std::uint32_t, std::milli> idle_timeout{};

  std::size_t attachment_size() const {
    std::size_t size = 0;
    for (const SharedBytes& piece : attachment) size += piece.size();
    return size;
  }
};

/// Bounds of one message, in bytes: what is larger is refused by the sender and the receiver.
constexpr std::size_t meta_size_max = std::size_t{1} << 20;
constexpr std::size_t attachment_size_max = std::size_t{64} << 20;

/// Messages of one kind of traffic have connections of their own, so that bulk work cannot delay a
/// heartbeat. `consensus` carries the Raft packets of data loops, for which client requests on the
/// foreground lane wait. Only the caller tells the two apart: its Hello names the foreground lane.
enum class PeerLane : std::uint8_t { control, foreground, bulk, consensus };
constexpr std::size_t peer_lane_count = 4;

}  // namespace ouro
