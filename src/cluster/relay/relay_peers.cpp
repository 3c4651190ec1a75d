#include "cluster/relay/relay_peers.hpp"

#include "runtime/bulk_call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/frame.hpp"
#include "runtime/message_kinds.hpp"
#include "runtime/not_served.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <chrono>
#include <set>

namespace ouro::cluster {
namespace {

constexpr Duration link_check_interval = std::chrono::milliseconds(200);
/// Covers four hops between continents, with a retransmission.
constexpr Duration route_probe_timeout = std::chrono::seconds(3);
/// The origin cannot see the second hop move. The relay applies the call's idle timeout to that hop
/// and reports a failure, so this one only covers a relay that never responds.
constexpr Duration relayed_idle_timeout = std::chrono::minutes(10);

/// Scans and backups use the bulk lane too, but a client waits for them. They are charged to the
/// link's rate without being delayed.
bool is_scan(const Message& request) {
  const std::optional<RelayTrailer> trailer = trailer_of(request);
  const auto kind = static_cast<kv::ScanKind>(trailer ? trailer->kind : request.kind);
  return kind >= kv::ScanKind::page && kind <= kv::ScanKind::buckets;
}

Message echo_message() { return {kind_of(RelayKind::echo), {}, {}}; }

Message relay_failure(const Error& error) {
  return {kind_of(RelayKind::failed), encode_error(error), {}};
}

Task<Message> reply_at_once(Message reply) { co_return reply; }

RouteTable::Outcome outcome_of_probe(const Result<Message>& reply) {
  using Outcome = RouteTable::Outcome;
  if (reply) return reply->kind == kind_of(RelayKind::echo) ? Outcome::answered : Outcome::failed;
  return reply.error().code == ErrorCode::busy ? Outcome::busy : Outcome::failed;
}

}  // namespace

RelayPeers::RelayPeers(Parts parts)
    : direct_(parts.direct.peers()),
      clock_(parts.direct.clock()),
      control_(parts.control),
      bulk_gate_(parts.direct),
      timer_(clock_.make_timer()),
      nursery_(parts.direct.executor(), clock_) {
  lasting_.publish(std::make_shared<const std::vector<Route>>());
}

Task<void> RelayPeers::start(NodeId self, std::size_t offset) {
  self_ = self;
  routes_ = RouteTable(offset);
  nursery_.spawn(maintain_routes());
  co_return;
}

Task<void> RelayPeers::close() {
  closing_ = true;
  timer_->wake();
  co_await bulk_gate_.close();
  co_await nursery_.close();
}

void RelayPeers::serve(PeerHandler& handler) {
  handler_ = &handler;
  direct_.serve(*this);
}

void RelayPeers::set_addresses(std::vector<PeerAddress> peers) {
  std::set<NodeId> members;
  for (const PeerAddress& peer : peers) members.insert(peer.node);
  peers_.assign(members.begin(), members.end());
  admission_.set_members(std::move(members));
  direct_.set_addresses(std::move(peers));
}

void RelayPeers::set_remote(const RemotePeers& peers) {
  remote_ = peers;
  direct_.set_remote(peers);
}

Task<Result<Message>> RelayPeers::introduce(std::string host, std::uint16_t port, Message request,
                                            Instant deadline) {
  return direct_.introduce(std::move(host), port, std::move(request), deadline);
}

// The table lags behind the links and the list of members by up to link_check_interval.
std::optional<NodeId> RelayPeers::relay_for(NodeId peer) const {
  const std::optional<NodeId> via = routes_.relay_for(peer);
  const bool usable = via && admission_.welcome(peer) && direct_.reachable(*via);
  return usable ? via : std::nullopt;
}

bool RelayPeers::reachable(NodeId peer) const {
  return direct_.reachable(peer) || relay_for(peer).has_value();
}

void RelayPeers::send(NodeId peer, PeerLane lane, Message request, Instant deadline, Done done) {
  if (const std::optional<NodeId> via = relay_for(peer); via && !direct_.reachable(peer))
    return send_through({peer, *via}, lane, std::move(request), deadline, std::move(done));
  send_directly(peer, lane, std::move(request), deadline, std::move(done));
}

void RelayPeers::send_directly(NodeId peer, PeerLane lane, Message&& request, Instant deadline,
                               Done&& done) {
  if (lane == PeerLane::bulk && !is_scan(request))
    if (const auto link = remote_.find(peer); link != remote_.end())
      return bulk_gate_.send(peer, link->second, std::move(request), deadline, std::move(done));
  direct_.send(peer, lane, std::move(request), deadline, std::move(done));
}

// An error of either hop means the same for the whole call: if a hop certainly did not deliver, the
// target did not get the request, and if its outcome is unknown, so is the call's.
void RelayPeers::send_through(Route route, PeerLane lane, Message request, Instant deadline,
                              Done done) {
  if (request.idle_timeout.count() != 0) set_idle_timeout(request, relayed_idle_timeout);
  Message wrapped = wrap(std::move(request), RelayKind::forward, route.target, lane);
  send_directly(route.via, lane, std::move(wrapped), deadline,
                [done = std::move(done)](Result<Message> reply) mutable {
                  if (reply && reply->kind == kind_of(RelayKind::failed))
                    reply = decode_error(reply->meta);
                  done(std::move(reply));
                });
}

bool RelayPeers::try_start(NodeId from, Message& request, Instant deadline, Respond& respond) {
  if (is_wrapped(request.kind) || !handler_->try_start(from, request, deadline, respond))
    return false;
  ++requests_received_;
  return true;
}

Task<Message> RelayPeers::answer(NodeId from, Message request, Instant deadline) {
  if (from != NodeId{}) ++requests_received_;
  if (is_wrapped(request.kind)) return answer_wrapped(from, std::move(request), deadline);
  return handler_->answer(from, std::move(request), deadline);
}

Task<Message> RelayPeers::answer_stranger(const std::string& key, Message request,
                                          Instant deadline) {
  if (is_wrapped(request.kind)) return reply_at_once(not_served());
  return handler_->answer_stranger(key, std::move(request), deadline);
}

bool RelayPeers::parks(const Message& request) const {
  if (!is_wrapped(request.kind)) return handler_->parks(request);
  const std::optional<RelayTrailer> trailer = trailer_of(request);
  return trailer && trailer->parks;
}

Task<Message> RelayPeers::answer_wrapped(NodeId from, Message message, Instant deadline) {
  const std::optional<RelayTrailer> trailer = trailer_of(message);
  if (from == NodeId{} || !trailer || (trailer->lane == PeerLane::control) != control_ ||
      trailer->node == self_ || !admission_.welcome(trailer->node))
    return reply_at_once(not_served());

  const bool is_forward = message.kind == kind_of(RelayKind::forward);
  Message request = unwrap(std::move(message), *trailer);
  if (is_forward && trailer->parks) return forward(from, *trailer, std::move(request), deadline);
  if (is_forward) return forward_within_budget(from, *trailer, std::move(request), deadline);
  routes_.suggest({trailer->node, from}, clock_.now());
  relayed_at_[trailer->node] = clock_.now();
  if (request.kind == kind_of(RelayKind::echo)) return reply_at_once(echo_message());
  return handler_->answer(trailer->node, std::move(request), deadline);
}

Task<Message> RelayPeers::forward(NodeId origin, RelayTrailer trailer, Message request,
                                  Instant deadline) {
  if (!direct_.reachable(trailer.node)) {
    const Error error{ErrorCode::unreachable, "node " + std::to_string(to_integer(trailer.node)) +
                                                  " is unreachable, also through node " +
                                                  std::to_string(to_integer(self_))};
    co_return relay_failure(error);
  }
  // The trailer does not say which calls have an idle timeout. The origin ends the others itself.
  if (trailer.lane != PeerLane::foreground && !is_scan(request))
    set_idle_timeout(request, deadline - clock_.now());
  Message wrapped = wrap(std::move(request), RelayKind::deliver, origin, trailer.lane);
  Task<Result<Message>> delivered =
      await_reply<Result<Message>>([&](Reply<Result<Message>> replied) {
        send_directly(trailer.node, trailer.lane, std::move(wrapped), deadline, std::move(replied));
      });
  Result<Message> reply = co_await std::move(delivered);
  if (!reply) co_return relay_failure(reply.error());
  co_return std::move(*reply);
}

Task<Message> RelayPeers::forward_within_budget(NodeId origin, RelayTrailer trailer,
                                                Message request, Instant deadline) {
  const std::pair key(origin, trailer.lane);
  const std::size_t size = request.meta.size() + request.attachment_size();
  Load& load = forwarded_[key];  // stays in the map while it counts a request
  if (load.requests >= forwarded_max || load.bytes >= forwarded_bytes_max) {
    const Error error{ErrorCode::busy, "too many requests are being relayed through node " +
                                           std::to_string(to_integer(self_))};
    co_return relay_failure(error);
  }
  ++load.requests;
  load.bytes += size;
  Message reply = co_await forward(origin, trailer, std::move(request), deadline);
  load.bytes -= size;
  if (--load.requests == 0) forwarded_.erase(key);
  co_return reply;
}

std::set<NodeId> RelayPeers::relayed_callers() const {
  std::set<NodeId> callers;
  for (const auto& [node, at] : relayed_at_) callers.insert(node);
  return callers;
}

Task<void> RelayPeers::maintain_routes() {
  while (!closing_) {
    // A route that is in use is probed every second.
    std::erase_if(relayed_at_, [this](const auto& call) {
      return clock_.now() - call.second > route_probe_timeout;
    });
    RouteTable::Links links;
    links.remote = remote_;
    for (const NodeId peer : peers_)
      if (peer != self_) (direct_.reachable(peer) ? links.up : links.down).push_back(peer);
    for (const Route route : routes_.update(links, clock_.now())) nursery_.spawn(probe(route));
    std::vector<Route> lasting = routes_.lasting(clock_.now());
    if (lasting != lasting_routes())
      lasting_.publish(std::make_shared<const std::vector<Route>>(std::move(lasting)));
    co_await timer_->wait_until(clock_.now() + link_check_interval);
  }
}

Task<void> RelayPeers::probe(Route route) {
  const PeerLane lane = control_ ? PeerLane::control : PeerLane::foreground;
  const Instant deadline = clock_.now() + route_probe_timeout;
  Task<Result<Message>> echoed =
      await_reply<Result<Message>>([this, route, lane, deadline](Reply<Result<Message>> reply) {
        send_through(route, lane, echo_message(), deadline, std::move(reply));
      });
  const Result<Message> reply = co_await std::move(echoed);
  routes_.probed(route, outcome_of_probe(reply), clock_.now());
}

}  // namespace ouro::cluster
