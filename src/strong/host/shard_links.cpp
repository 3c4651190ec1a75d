#include "strong/host/shard_links.hpp"

#include "runtime/bulk_call.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

/// Longer than the transport needs to detect a dead connection, because a timeout makes the leaders
/// send everything that is in flight again.
constexpr Duration bundle_idle_timeout = std::chrono::seconds(10);
/// A peer whose last bundle took longer is congested, and gets fewer
/// periodic heartbeats. Each heartbeat to a follower that lags also causes a probe, so at the full
/// rate they can keep a narrow link saturated after its load has ended.
constexpr Duration congested_round_trip = std::chrono::milliseconds(500);
// A message is cut at either limit.
constexpr std::size_t bundle_bytes_max = std::size_t{4} << 20;
constexpr std::size_t bundle_heads_max = 4096;

/// A new message might wait for long behind those in flight.
bool is_backlogged(const LinkWindow& window) {
  return window.in_flight() >= LinkWindow::window_min;
}

raft::Index last_index_of(const raft::Packet& append) {
  return append.index + append.entries.size();
}

}  // namespace

ShardLinks::ShardLinks(HostContext& host, ReplicaSet& replicas, std::function<void()> opened)
    : host_(host), replicas_(replicas), opened_(std::move(opened)) {}

ShardLinks::Link& ShardLinks::link_to(NodeId to) {
  if (const auto found = links_.find(to); found != links_.end()) return *found->second;
  // Each new peer clears out the former members, so that they do not accumulate.
  std::erase_if(links_, [view = host_.parts.metadata.view()](const auto& each) {
    return view->node(each.first) == nullptr && each.second->window.is_idle();
  });
  return *(links_[to] = std::make_shared<Link>(Link{to}));
}

bool ShardLinks::has_room(const Link& link) const {
  return link.window.room(host_.now()) > link.open.bytes;
}

bool ShardLinks::has_queued() const {
  return std::ranges::any_of(
      links_, [](const auto& each) { return !each.second->appends.flows().empty(); });
}

// The queue of the consensus lane is bounded, whereas eventual writes can fill the foreground lane.
PeerLane ShardLinks::fastest_lane(NodeId to) {
  const Link& link = link_to(to);
  return is_backlogged(link.window) && host_.now() < link.bypass_clear_until ? PeerLane::foreground
                                                                             : PeerLane::consensus;
}

// What another shard has committed without this peer may never drain, so it does not count.
std::size_t ShardLinks::room(NodeId to, ShardId id) {
  const Link& link = link_to(to);
  std::size_t left = link.window.room(host_.now());
  left -= std::min(left, link.forwarded);
  for (const auto& [shard, flow] : link.appends.flows()) {
    Replica* const replica = replicas_.find(shard);
    const raft::Index settled = shard == id || replica == nullptr ? 0 : replica->core().commit();
    for (auto at = flow.items.rbegin();
         left > 0 && at != flow.items.rend() && last_index_of(at->item.packet) > settled; ++at)
      left -= std::min(left, at->bytes);
  }
  return left;
}

void ShardLinks::send_packets(const std::vector<std::shared_ptr<Replica>>& replicas, bool thin) {
  for (const auto& replica : replicas)
    for (raft::Packet& packet : replica->take_packets()) {
      Link& link = link_to(packet.to);
      if (thin && packet.kind == raft::PacketKind::heartbeat && link.congested) continue;
      const RetentionAdvice retention = replica->retention_for(packet);
      offer(link, {replica->id(), std::move(packet), replica->advice_for(link.to), retention,
                   replica->is_incomplete()});
    }
  for (const auto& [to, link] : links_) {
    while (!link->appends.flows().empty() && has_room(*link))
      if (auto next = link->appends.pop([](ShardId, auto& items) { return items.begin(); }))
        add(*link, std::move(*next));
    // A peer that only gets forwarded writes has no heartbeats to measure its round trip by.
    const bool probes = link->forwarded > 0 && link->forwarded >= link->window.room(host_.now());
    if (!link->open.shards.empty() || link->forwarded > 0) flush(*link);
    if (!link->bypass.packets.empty() || probes) send_bypass(link);
  }
}

void ShardLinks::offer(Link& link, ShardPacket item) {
  const raft::Packet& packet = item.packet;
  // A late heartbeat causes an election, and a late acknowledgment delays every write of its shard.
  // Heartbeats are copied at most once a tick, because reads cause them too.
  const bool is_heartbeat = packet.kind == raft::PacketKind::heartbeat ||
                            packet.kind == raft::PacketKind::heartbeat_answer;
  const bool acknowledges = packet.kind == raft::PacketKind::append_answer && packet.granted;
  if (is_backlogged(link.window) &&
      (acknowledges || (is_heartbeat && bypassed_.emplace(link.to, item.id).second)))
    link.bypass.packets.push_back(item);
  std::size_t bytes = 0;
  for (const raft::Entry& entry : packet.entries) bytes += raft::cost(entry);
  if (packet.kind != raft::PacketKind::append || (link.appends.flows().empty() && has_room(link)))
    return add(link, {std::move(item), bytes});
  auto& queued = link.appends.items(item.id);
  // After a loss or an election, Raft sends everything again.
  if (!queued.empty() &&
      (queued.back().item.packet.term != packet.term ||
       last_index_of(queued.back().item.packet) != packet.index) &&
      bytes > 0)
    queued.clear();
  // An empty append only looks for a loss, which the queued ones reveal as well.
  if (bytes > 0)
    queued.push_back({std::move(item), bytes});
  else if (queued.empty())
    add(link, {std::move(item), bytes});
}

void ShardLinks::add(Link& link, Append append) {
  OpenBundle& open = link.open;
  open.heads += 1 + append.item.packet.entries.size();
  open.bytes += append.bytes;
  if (open.shards.empty() || open.shards.back() != append.item.id)
    open.shards.push_back(append.item.id);
  open.bundle.packets.push_back(std::move(append.item));
  if (open.bytes >= bundle_bytes_max || open.heads >= bundle_heads_max) flush(link);
}

void ShardLinks::flush(Link& link) {
  OpenBundle open = std::exchange(link.open, {});
  const std::uint64_t number =
      link.window.sent(open.bytes + std::exchange(link.forwarded, 0), host_.now());
  host_.nursery.spawn(send(link, number, encode(std::move(open.bundle)), std::move(open.shards)));
}

Message ShardLinks::encode(PacketBundle bundle) const {
  bundle.declines = host_.declines;
  bundle.full = host_.is_full();
  return to_message(bundle);
}

// These are copies, because the foreground lane can be blocked too. Raft tolerates duplicates and
// reordering, and the originals report a failure.
void ShardLinks::send_bypass(const std::shared_ptr<Link>& link) {
  auto done = [this, weak = std::weak_ptr(link), sent = host_.now()](const Result<Message>& reply) {
    const auto alive = weak.lock();
    if (!alive || !reply) return;
    alive->window.probed(host_.now() - sent);
    alive->bypass_clear_until = sent + congested_round_trip;
  };
  host_.parts.loop.peers().send(link->to, PeerLane::foreground,
                                encode(std::exchange(link->bypass, {})),
                                host_.now() + shard_election_ticks * host_tick, std::move(done));
}

Task<void> ShardLinks::send(Link& link, std::uint64_t number, Message message,
                            std::vector<ShardId> shards) {
  Loop& loop = host_.parts.loop;
  const Instant sent = host_.now();
  auto call = call_bulk(
      loop.peers(), loop.clock(),
      {link.to, PeerLane::consensus, bundle_idle_timeout, [this] { return host_.closing; }},
      std::move(message));
  const Result<Message> reply = co_await std::move(call);
  link.window.ended(number, reply.has_value(), host_.now());
  if (!host_.closing) opened_();
  if (reply) link.congested = host_.now() - sent > congested_round_trip;
  // After busy the earlier packets still arrive, and the follower reports the gap behind them.
  if (reply || reply.error().code == ErrorCode::busy) co_return;
  for (const ShardId id : shards)
    if (Replica* const replica = replicas_.find(id)) replica->core().unreachable(link.to);
}

}  // namespace ouro::strong
