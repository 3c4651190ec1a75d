// What a peer transport is told, and what it tells: identity, limits, counters.
#pragma once

#include "base/counters.hpp"
#include "base/node_id.hpp"
#include "runtime/clock.hpp"
#include "runtime/message.hpp"
#include "runtime/peer_budget.hpp"
#include "runtime/peers.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::net {

class HostResolver;
class TlsEndpoint;

/// A peer that advertises `host` and `port` is dialed at `dial_host` and `dial_port`.
struct AddressMapping {
  std::string host;
  std::uint16_t port = 0;
  std::string dial_host;
  std::uint16_t dial_port = 0;
};

struct PeerOptions {
  PeerLane kept = PeerLane::foreground;                  ///< Dialled at once and always again.
  std::size_t calls_max = 4096;                          ///< Working calls per peer and lane.
  std::size_t parked_calls_max = parked_requests_max;    ///< In addition; 65,536 together at most.
  std::size_t queued_bytes_max = std::size_t{64} << 20;  ///< Not yet written, per peer and lane.
  ServedLimits served;                                   ///< Per accepted connection.
  std::size_t accepted_max = 8192;                       ///< Connections that peers opened.
  Duration stranger_time = stranger_time_max;            ///< Longest stay of one.
  Duration heartbeat = std::chrono::milliseconds(500);   ///< Longest time of sending nothing,
  std::size_t heartbeat_peers = 20;  ///< with more peers than that longer where nothing is asked.
  Duration silence_max = std::chrono::seconds(2);        ///< Then a connection counts as dead.
  Duration backoff_min = std::chrono::milliseconds(50);  ///< Between dials, doubling
  Duration backoff_max = std::chrono::seconds(1);        ///< up to this, plus up to half as much.
  const HostResolver* resolver = nullptr;  ///< Null: the system's. Outlives the transport.
  /// Null: no TLS. Outlives the transport. Unless TLS is required, a peer that does not speak it
  /// is dialled again without.
  TlsEndpoint* tls = nullptr;
  /// With TLS: accepted connections that are not open yet. One more closes the oldest.
  std::size_t handshakes_max = 256;
  std::vector<AddressMapping> address_map{};
  /// Replaces silence_max for transfers on the bulk lane. On a congested link TCP stalls for
  /// seconds, and a new connection would have to send the interrupted frames again.
  Duration stall_max = std::chrono::seconds(20);
};

/// May be read from any thread.
struct PeerCounters {
  Counter calls;
  Counter calls_timed_out;
  Counter calls_lost;         ///< Ended connection_lost.
  Counter calls_unreachable;  ///< Ended unreachable: nothing was written.
  Counter calls_refused;      ///< Ended busy here.
  Counter requests_served;
  Counter requests_late;  ///< Their deadline had passed before they were begun.
  Counter bytes_sent;
  Counter bytes_received;
  Counter writes;  ///< System calls: bytes_sent / writes tells how well frames share them.
  Counter connections_opened;
  Counter connections_lost;
  Counter dials_failed;
  Counter hellos_refused;
  Counter frames_damaged;
  Counter frames_unknown;
};

/// One connection's state, for diagnostics.
struct PeerLinkStatus {
  NodeId node{};
  PeerLane lane = PeerLane::foreground;
  bool open = false;
  Boot boot = 0;             ///< As the peer's last Hello said; 0 if there was none.
  std::size_t calls = 0;     ///< Under way.
  std::string last_failure;  ///< Why the last connection or dial ended; empty if none did.
};

}  // namespace ouro::net
