// How a node reaches the other nodes, and is reached.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "runtime/clock.hpp"
#include "runtime/message.hpp"
#include "runtime/region_link.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ouro {

/// Who this process says it is. Peers believe it, so it is settled before they are spoken to.
struct PeerIdentity {
  std::uint64_t cluster = 0;  ///< Not 0.
  NodeId node{};              ///< Not 0.
  Boot boot = 0;              ///< 0 where it is not known; peers only report it.
};

/// What is let in of those who have no identity yet: see Peers::introduce().
constexpr std::size_t stranger_connections_max = 16;
constexpr std::size_t stranger_meta_max = std::size_t{64} << 10;
constexpr Duration stranger_time_max = std::chrono::seconds(10);

/// Answers what other nodes ask. Called on the loop that received the request (of PeerLane::control
/// always the control loop); may be called again before an earlier answer is there. `deadline` is
/// the caller's, on this node's clock: an answer after it is of no use.
///
/// `from` is NodeId{0} for a stranger, somebody who has no identity in this cluster. Only a control
/// loop's handler meets one, and decides what it may ask.
class PeerHandler {
 public:
  virtual ~PeerHandler() = default;
  virtual Task<Message> answer(NodeId from, Message request, Instant deadline) = 0;

  /// Is called once, on the loop that received the request.
  using Respond = std::move_only_function<void(Message)>;
  /// Serves a member's request without a coroutine, if the handler can. It then takes `request` and
  /// `respond`, may call the latter before it returns, and returns true. Otherwise it leaves both
  /// untouched, and answer() is called.
  virtual bool try_start(NodeId /*from*/, Message& /*request*/, Instant /*deadline*/,
                         Respond& /*respond*/) {
    return false;
  }

  /// True if `request` waits for an event instead of working. Such requests have a budget of their
  /// own, so that no number of them delays the others. Called before answer().
  virtual bool parks(const Message& /*request*/) const { return false; }

  /// Receives the requests of strangers that used TLS, with the fingerprint of their key.
  virtual Task<Message> answer_stranger(const std::string& key, Message request, Instant deadline);

  /// Somebody called himself a node of another cluster, or one of this that is no member, and was
  /// not let in. Only a control loop's handler is told.
  virtual void turned_away(const PeerIdentity& caller) { static_cast<void>(caller); }
};

/// Where a peer listens.
struct PeerAddress {
  NodeId node;
  std::string host;  ///< An IP address or a name; in the simulator the name of a machine.
  std::uint16_t port;
};

struct PeerKeyOwner {
  NodeId node{};
  bool banned = false;  ///< The node was removed or declared lost.
  /// The autopilot passes a key on to a node's successor. Members of its name may also use it,
  std::vector<NodeId> predecessors{};
  /// and so may the nodes from this id on, whose joins this node has yet to apply. 0: none.
  NodeId successors_from{};

  bool operator==(const PeerKeyOwner&) const = default;
};
/// The TLS keys of nodes, by fingerprint.
using PeerKeys = std::map<std::string, PeerKeyOwner, std::less<>>;

/// The network as one event loop of one node sees it. For use on that loop only.
///
/// A data loop keeps a connection on the foreground lane to each peer, the control loop one on the
/// control lane: what reachable() and was_lost() say comes from these, and they recover by
/// themselves. PeerLane::control is for the control loop only, the other lanes for data loops.
class Peers {
 public:
  virtual ~Peers() = default;

  using Done = std::move_only_function<void(Result<Message>)>;
  /// Sends a request. `done` is called once on this loop, never inside this call and never later
  /// than `deadline` (but see Message::idle_timeout).
  /// Errors: unreachable (certainly not delivered), connection_lost and timeout
  /// (the outcome is not known), busy (too much is under way to this peer; not delivered),
  /// invalid_argument (message too large).
  virtual void send(NodeId peer, PeerLane lane, Message request, Instant deadline, Done done) = 0;
  /// send(), and waits for it.
  Task<Result<Message>> call(NodeId peer, PeerLane lane, Message request, Instant deadline);

  /// Asks somebody of whom only the address is known, before or after this process has an identity:
  /// dials, calls itself a stranger, asks once on the control lane and closes. The request has at
  /// most stranger_meta_max bytes of meta and no attachment. Errors as for call(); busy also when
  /// the other side has too many strangers already.
  virtual Task<Result<Message>> introduce(std::string host, std::uint16_t port, Message request,
                                          Instant deadline) = 0;

  /// False while there is reason to believe that a call would fail: connections refused, broken or
  /// silent. A guess, for choosing whom to ask; never a proof that a node is dead.
  virtual bool reachable(NodeId peer) const = 0;

  /// True for good once an open connection to the peer was lost in this run: it may have missed
  /// what others sent meanwhile.
  virtual bool was_lost(NodeId peer) const = 0;

  /// Requests from now on go to `handler`, which outlives this object's use. Until the first call
  /// requests are refused.
  virtual void serve(PeerHandler& handler) = 0;

  /// Replaces the addresses of all peers (this node itself is left out if it is among them); at any
  /// time, also before there is an identity. Peers whose address did not change keep their
  /// connections. Of the others they are closed, their calls fail, and new addresses are dialled.
  ///
  /// From the first time on only the nodes in the list (and strangers) are let in, and what others
  /// had opened is closed; before it, whoever belongs to the cluster.
  virtual void set_addresses(std::vector<PeerAddress> peers) = 0;

  /// From now on this loop names its position (see loop_position() in runtime/hello.hpp) when it
  /// dials, so that it reaches the loop of each peer that has the same arcs. An open connection is
  /// replaced once it is idle.
  virtual void set_loop_position(std::uint8_t /*position*/) {}

  /// Replaces the set of peers that are in other regions. Their traffic is compressed and counted,
  /// and they may be silent for a round trip longer.
  virtual void set_remote(const RemotePeers& /*peers*/) {}

  /// The fingerprint of this node's current TLS key; empty without TLS.
  virtual std::string own_key() const { return {}; }

  /// From now on a listed key is accepted only from its owner, and a stranger's request with a
  /// banned key fails with the error denied. Open connections that break this rule are closed.
  virtual void set_keys(const PeerKeys& /*keys*/) {}
};

}  // namespace ouro
