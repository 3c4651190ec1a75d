#include "strong/host/host.hpp"

#include "base/check.hpp"
#include "base/feature.hpp"
#include "engine/maintenance.hpp"
#include "engine/reserve.hpp"
#include "kv/flow/governor.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"
#include "strong/host/leader_term.hpp"
#include "strong/host/log_stream.hpp"
#include "strong/host/shard_sizes.hpp"
#include "strong/host/snapshot_receiver.hpp"
#include "strong/host/value_repair.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

/// Longer than the transport needs to detect a dead connection, because a timeout makes the leaders
/// send everything that is in flight again.
constexpr Duration bundle_idle_timeout = std::chrono::seconds(10);
/// A peer whose last bundle took longer is congested, and gets only one in `heartbeat_thinning`
/// periodic heartbeats. Each heartbeat to a follower that lags also causes a probe, so at the full
/// rate they can keep a narrow link saturated after its load has ended.
constexpr Duration congested_round_trip = std::chrono::milliseconds(500);
constexpr unsigned heartbeat_thinning = 3;
static_assert(3 * heartbeat_thinning * shard_heartbeat_ticks <= shard_election_ticks);
static_assert(3 * kv::BatchPacer::pause_max <= shard_election_ticks * host_tick);
/// Behind so many bytes, a heartbeat might wait for longer than an election timeout.
constexpr std::size_t bypass_bytes_min = std::size_t{256} << 10;
constexpr unsigned ticks_per_report = 5;
constexpr unsigned ticks_per_measurement = 20;
// A message is cut at either limit.
constexpr std::size_t bundle_bytes_max = std::size_t{4} << 20;
constexpr std::size_t bundle_heads_max = 4096;
constexpr std::size_t log_share_min = std::size_t{16} << 10;
constexpr std::size_t log_share_max = std::size_t{16} << 20;
/// How much of the engine's reserve a loop may use for the entries of shards that admit new
/// values. Of a small reserve it gets a fraction, which leaves room for a flush.
constexpr std::size_t reserve_bytes_max = std::size_t{2} << 20;
constexpr std::size_t reserve_bytes_min = std::size_t{256} << 10;
constexpr std::size_t reserve_divisor = 16;
constexpr std::size_t bytes_per_space_check = std::size_t{1} << 20;
constexpr unsigned pressure_to_reject = 900;
/// A batch of this size takes no further replica. The engine accepts one batch of any size and
/// copies it into a log frame and a memtable, so its memory limits hold only for small batches.
constexpr std::size_t batch_bytes_max = std::size_t{2} << 20;

/// The replica that writes first. It varies with the tick, so that a busy engine does not always
/// refuse the same ones.
std::ptrdiff_t first_writer(Instant now, std::size_t count) {
  constexpr std::uint64_t fibonacci_multiplier = 0x9e3779b97f4a7c15;
  const auto tick = static_cast<std::uint64_t>((now - Instant{}) / host_tick);
  return count == 0 ? 0 : static_cast<std::ptrdiff_t>((tick * fibonacci_multiplier >> 32) % count);
}

/// Where a request waits for its machine.
struct PendingCall {
  std::unique_ptr<Timer> timer;
  std::optional<Result<SharedBytes>> result;
};

/// Ends the wait with an unknown outcome if the machine drops it without a response.
class CallResponder {
 public:
  explicit CallResponder(std::shared_ptr<PendingCall> call) : call_(std::move(call)) {}
  CallResponder(CallResponder&&) = default;
  CallResponder& operator=(CallResponder&&) = delete;
  ~CallResponder() {
    if (call_) (*this)(Error{ErrorCode::connection_lost, "the shard's leader lost its term"});
  }

  void operator()(Result<SharedBytes> result) {
    const std::shared_ptr<PendingCall> call = std::move(call_);
    if (!call || !call->timer) return;
    call->result.emplace(std::move(result));
    call->timer->wake();
  }

 private:
  std::shared_ptr<PendingCall> call_;
};

struct OpenBundle {
  PacketBundle bundle;
  std::vector<ShardId> shards;
  std::size_t bytes = 0, heads = 0;
};

/// Whether the replica of a node with a full disk has only elections, deletes or a drop to log. A
/// leader admits no new values if its own disk is full, or if its majority needs a full one. These
/// writes are the way to free space, so only the engine limits them.
bool stores_no_new_values(const HostContext& host, const Replica& replica) {
  const NodeId leader = replica.leader();
  return leader == raft::no_node || leader == host.parts.self ||
         host.declining_peers.contains(leader) || replica.advice().only_shrinks ||
         replica.assignment().bucket->phase == cluster::StrongPhase::dropping;
}

ShardReply no_replica_here() {
  return {Error{ErrorCode::not_found, "this node has no replica of the shard"}};
}

void set_membership(std::set<NodeId>& nodes, NodeId node, bool belongs) {
  if (belongs)
    nodes.insert(node);
  else
    nodes.erase(node);
}

}  // namespace

Host::Host(HostParts parts, std::size_t index, std::size_t loops)
    : context_(std::move(parts)),
      replicas_(
          context_, [index, loops](ShardId id) { return loop_of_shard(id, loops) == index; },
          [this] { start_ticking(); }) {
  context_.request_turn = [this](ShardId id) { request_turn(id); };
  published_leaders_.publish(std::make_shared<const std::map<ShardId, NodeId>>());
  report_.publish(std::make_shared<const Report>());
}

void Host::attach(HostStorage storage) {
  check(context_.router != nullptr && context_.governor != nullptr && storage.data != nullptr);
  context_.storage = std::move(storage);
  replicas_.attach();
}

bool Host::retire() {
  retiring_ = context_.declines = true;
  return std::ranges::none_of(replicas_.running(), [this](const auto& each) {
    return each.second->leader() == context_.parts.self &&
           each.second->core().log().configuration().voters.size() > 1;
  });
}

Task<void> Host::close() {
  context_.closing = true;
  replicas_.detach();
  if (timer_) timer_->wake();
  co_await context_.nursery.close();
}

void Host::start_ticking() {
  const std::size_t count = std::max<std::size_t>(replicas_.running().size(), 1);
  context_.log_share = std::clamp(context_.parts.log_bytes / count, log_share_min, log_share_max);
  if (std::exchange(ticking_, true)) return;
  if (!timer_) timer_ = loop().clock().make_timer();
  context_.nursery.spawn(run());
}

Task<void> Host::run() {
  Instant next = context_.now();
  for (unsigned ticks = 0; !context_.closing && replicas_.has_work(); ++ticks) {
    bypassed_.clear();
    look_at_disk();
    if (context_.is_full()) evict_stale_replicas();
    for (const auto& [id, replica] : replicas_.running()) {
      replica->tick();
      due_.insert(id);
    }
    turn(ticks / shard_heartbeat_ticks % heartbeat_thinning != 0);
    if (ticks % ticks_per_report == 0) publish_report();
    if (ticks % ticks_per_measurement == 0 && !measuring_) {
      measuring_ = true;
      context_.nursery.spawn(measure_shards(context_, replicas_, measuring_));
    }
    // A process that stood still has not heard its leaders either, so missed ticks are skipped.
    next = std::max(next, context_.now() - host_tick) + host_tick;
    co_await timer_->wait_until(next);
  }
  publish_report();
  ticking_ = false;
}

void Host::look_at_disk() {
  const engine::Pressure pressure = context_.db().pressure();
  context_.storage.pacer.observe(pressure);
  context_.writable = {};
  if (pressure.permille >= pressure_to_reject) {
    const engine::Health health = engine::maintenance(context_.db()).health();
    context_.writable = Error{ErrorCode::busy, "storage is behind: " + pressure.reason};
    if (health.writes != engine::WriteState::accepting)
      context_.writable = Error{ErrorCode::no_space, health.cause->message};
  }
  if (context_.storage.data->pressure().permille >= pressure_to_reject) {
    const engine::Health health = engine::maintenance(*context_.storage.data).health();
    if (health.cause && health.cause->code == ErrorCode::no_space)
      context_.writable = *health.cause;
  }
  if (context_.writable && unmeasured_bytes_ >= bytes_per_space_check &&
      !std::exchange(measuring_space_, true))
    context_.nursery.spawn(measure_free_space());
  const bool full = context_.is_full();
  if (!full) reserve_used_ = 0;
  context_.declines = full || retiring_;
  reports_full_ = full && context_.parts.metadata.view()->supports(Feature::full_disk_reports);
}

// `data` does not see the writes of shards, and by itself measures only once a second.
Task<void> Host::measure_free_space() {
  unmeasured_bytes_ = 0;
  auto work = [&data = *context_.storage.data] { return engine::maintenance(data).resume(); };
  auto measuring = on_lane<void>(*context_.storage.upkeep_lane, work);
  static_cast<void>(co_await std::move(measuring));  // health() has the cause
  measuring_space_ = false;
}

void Host::evict_stale_replicas() {
  std::vector<ShardId> stale;
  for (const auto& [id, replica] : replicas_.running()) {
    if (!replica->has_outgrown_leader()) continue;
    context_.parts.log(true,
                       "msg=\"the disk is full; discarding an outdated shard replica to fetch its "
                       "smaller, current state\" " +
                           replica->title());
    stale.push_back(id);
  }
  for (const ShardId id : stale) replicas_.evict(id);
}

void Host::request_turn(ShardId id) {
  due_.insert(id);
  if (std::exchange(turn_posted_, true)) return;
  post_to(loop().executor(), [this] {
    turn_posted_ = false;
    turn();
  });
}

void Host::turn(bool thin) {
  std::vector<std::shared_ptr<Replica>> replicas;
  for (const ShardId id : std::exchange(due_, {}))
    if (Replica* const replica = replicas_.find(id))
      replicas.push_back(replica->shared_from_this());
  for (const auto& replica : replicas) replica->advance();
  send_packets(replicas, thin);
  std::ranges::rotate(replicas, replicas.begin() + first_writer(context_.now(), replicas.size()));
  write(replicas);
  publish_leaders(replicas);
  // Most stages of a split are shorter than the interval of reports.
  if (std::ranges::count_if(replicas, &Replica::take_stage_change) > 0) publish_report();
}

// What the pacer or the engine refuses stays with the replicas, and the next tick offers it again.
void Host::write(const std::vector<std::shared_ptr<Replica>>& replicas) {
  constexpr std::size_t reserved_max = std::size_t{256} << 10;
  if (context_.storage.pacer.pauses_beyond(context_.now() + host_tick)) return;
  engine::Batch batch;
  batch.reserve(std::min(2 * previous_batch_size_, reserved_max));
  Writes writes;
  const engine::Reserve reserve = engine::reserve_of(context_.db());
  const bool full = reserve.in_use || context_.is_full();
  const std::size_t allowance = std::clamp<std::size_t>(reserve.bytes / reserve_divisor,
                                                        reserve_bytes_min, reserve_bytes_max);
  bool must_sync = false, any_limited = false;
  auto next = replicas.begin();
  while (next != replicas.end() && batch.size() < batch_bytes_max) {
    const std::shared_ptr<Replica>& replica = *next++;
    const bool limited = full && !stores_no_new_values(context_, *replica);
    if (limited && reserve_used_ >= allowance) continue;
    const bool ran = !replica->is_stopped();
    std::optional<Replica::Write> write = replica->stage(batch);
    if (ran && replica->is_stopped()) return;  // it has left a part of an entry in the batch
    if (!write) continue;
    must_sync = must_sync || write->must_sync;
    any_limited = any_limited || limited;
    writes.emplace_back(replica, std::move(*write));
  }
  if (writes.empty()) return;
  const std::size_t bytes = previous_batch_size_ = batch.size();
  if (any_limited && reserve_used_ + bytes > allowance) {
    reserve_used_ = allowance;  // the next tick leaves these replicas out
    return;
  }
  auto done = [this, executor = loop().executor(), must_sync,
               began = context_.now()](const Result<engine::Sequence>& written) {
    const Status outcome = written ? Status() : Status(written.error());
    post_to(executor, [this, outcome, must_sync, began] {
      if (must_sync && context_.sync_latency != nullptr)
        context_.sync_latency->record(context_.now() - began);
      finish_write(outcome);
    });
  };
  const auto durability = must_sync ? engine::Durability::disk : engine::Durability::os;
  const Status queued = context_.db().commit(std::move(batch), durability, std::move(done));
  if (queued) {
    if (full) reserve_used_ += bytes;
    unmeasured_bytes_ += bytes;
    context_.storage.pacer.committed(context_.now(), bytes);
    for (const auto& [replica, write] : writes) replica->queued(write);
    writes_.push_back(std::move(writes));
    if (next != replicas.end()) write({next, replicas.end()});
  } else if (queued.error().code != ErrorCode::busy && queued.error().code != ErrorCode::no_space) {
    for (const auto& [replica, write] : writes) replica->stop(queued.error().message);
  }
}

void Host::finish_write(const Status& outcome) {
  check(!writes_.empty());
  const Writes writes = std::move(writes_.front());
  writes_.pop_front();
  for (const auto& [replica, write] : writes) {
    if (!outcome && !context_.closing) replica->stop(outcome.error().message);
    replica->written(write);
    request_turn(replica->id());
  }
}

void Host::send_packets(const std::vector<std::shared_ptr<Replica>>& replicas, bool thin) {
  std::map<NodeId, OpenBundle> bundles;
  std::map<NodeId, PacketBundle> bypasses;
  const auto flush = [this](NodeId to, OpenBundle& open) {
    open.bundle.declines = context_.declines;
    open.bundle.full = reports_full_;
    context_.nursery.spawn(send(to, to_message(open.bundle), std::move(open.shards)));
    open = {};
  };
  for (const auto& replica : replicas)
    for (raft::Packet& packet : replica->take_packets()) {
      const NodeId to = packet.to;
      if (thin && packet.kind == raft::PacketKind::heartbeat && congested_peers_.contains(to))
        continue;
      OpenBundle& open = bundles[to];
      open.heads += 1 + packet.entries.size();
      for (const raft::Entry& entry : packet.entries) open.bytes += entry.data.size();
      if (open.shards.empty() || open.shards.back() != replica->id())
        open.shards.push_back(replica->id());
      const RetentionAdvice retention = replica->retention_for(packet);
      open.bundle.packets.push_back({replica->id(), std::move(packet), replica->advice_for(to),
                                     retention, replica->is_incomplete()});
      if (const ShardPacket& added = open.bundle.packets.back();
          needs_bypass(added.id, added.packet))
        bypasses[to].packets.push_back(added);
      if (open.bytes >= bundle_bytes_max || open.heads >= bundle_heads_max) flush(to, open);
    }
  for (auto& [to, open] : bundles)
    if (!open.shards.empty()) flush(to, open);
  for (auto& [to, bundle] : bypasses) send_bypass(to, std::move(bundle));
}

// At most once a tick for each shard and peer, because reads cause heartbeats too.
bool Host::needs_bypass(ShardId id, const raft::Packet& packet) {
  if (packet.kind != raft::PacketKind::heartbeat &&
      packet.kind != raft::PacketKind::heartbeat_answer)
    return false;
  return bytes_in_flight_[packet.to] >= bypass_bytes_min && bypassed_.emplace(packet.to, id).second;
}

// These are copies, because the foreground lane can be blocked too. Raft tolerates duplicates and
// reordering, and the originals report a failure.
void Host::send_bypass(NodeId to, PacketBundle bundle) {
  bundle.declines = context_.declines;
  bundle.full = reports_full_;
  loop().peers().send(to, PeerLane::foreground, to_message(bundle),
                      context_.now() + shard_election_ticks * host_tick,
                      [](const Result<Message>&) {});
}

Task<void> Host::send(NodeId to, Message message, std::vector<ShardId> shards) {
  const Instant sent = context_.now();
  const std::size_t bytes = message.attachment_size();
  bytes_in_flight_[to] += bytes;
  auto call =
      call_bulk(loop().peers(), loop().clock(),
                {to, PeerLane::consensus, bundle_idle_timeout, [this] { return context_.closing; }},
                std::move(message));
  const Result<Message> reply = co_await std::move(call);
  bytes_in_flight_[to] -= bytes;
  if (reply) set_membership(congested_peers_, to, context_.now() - sent > congested_round_trip);
  // After busy the earlier packets still arrive, and the follower reports the gap behind them.
  if (reply || reply.error().code == ErrorCode::busy) co_return;
  for (const ShardId id : shards)
    if (Replica* const replica = replicas_.find(id)) replica->core().unreachable(to);
}

void Host::deliver(NodeId from, PacketBundle bundle) {
  set_membership(context_.declining_peers, from, bundle.declines);
  set_membership(context_.full_peers, from, bundle.full);
  for (auto& [id, packet, advice, retention, incomplete] : bundle.packets)
    if (Replica* const replica = replicas_.find(id)) {
      set_membership(replica->incomplete_peers(), from, incomplete);
      replica->step(std::move(packet), advice, retention);
      request_turn(id);
    }
}

Task<ShardReply> Host::serve(ShardCall call, Instant deadline) {
  const Replica* const replica = replicas_.find(call.id);
  LeaderTerm* const term = replica != nullptr ? replica->serving_term() : nullptr;
  if (term == nullptr)
    co_return ShardReply{Error{ErrorCode::not_leader, "this node does not lead the shard"},
                         replica != nullptr ? replica->leader() : raft::no_node};
  ++context_.counters.requests;
  const auto pending = std::make_shared<PendingCall>();
  pending->timer = loop().clock().make_timer();
  const Instant began = context_.now();
  const RequestClass kind =
      term->machine().serve(std::move(call.request), deadline, CallResponder(pending));
  while (!pending->result && context_.now() < deadline)
    co_await pending->timer->wait_until(deadline);
  pending->timer.reset();
  if (kind != RequestClass::other) {
    const kv::Served what = kind == RequestClass::write ? kv::Served::write : kv::Served::read;
    const Instant now = context_.now();
    context_.governor->served(what, now - began, now);
  }
  if (pending->result) co_return ShardReply{std::move(*pending->result)};
  co_return ShardReply{Error{ErrorCode::timeout, "the shard's leader did not finish in time"}};
}

Task<ShardReply> Host::receive(NodeId from, StreamChunk chunk) {
  Replica* const found = replicas_.find(chunk.id);
  if (found == nullptr) co_return no_replica_here();
  const std::shared_ptr<Replica> replica = found->shared_from_this();
  const Status received = co_await replica->receiver().receive(from, std::move(chunk));
  co_return received ? ShardReply() : ShardReply{received.error()};
}

Task<ShardReply> Host::receive(MissedEntries entries) {
  Replica* const found = replicas_.find(entries.id);
  if (found == nullptr) co_return no_replica_here();
  const std::shared_ptr<Replica> replica = found->shared_from_this();
  const auto extent = co_await receive_missed_entries(*replica, std::move(entries.append));
  if (!extent) co_return ShardReply{extent.error()};
  co_return ShardReply{SharedBytes(encode_log_extent(*extent))};
}

Task<ShardReply> Host::read_row(RowRequest request) {
  const Replica* const replica = replicas_.find(request.id);
  if (replica == nullptr) co_return no_replica_here();
  const Nursery::Ticket ticket = context_.nursery.ticket();  // keeps the database open
  auto reading = read_replica_row(*replica, std::move(request.key), {});
  Result<SharedBytes> row = co_await std::move(reading);
  co_return ShardReply{std::move(row)};
}

Task<std::vector<ReplicaSurvey>> Host::survey(Era bucket) {
  std::vector<ReplicaSurvey> surveys;
  for (const auto& [id, replica] : replicas_.running())
    if (id.bucket == bucket) surveys.push_back(replica->survey());
  co_return surveys;
}

NodeId Host::known_leader(ShardId id) const {
  const auto leaders = published_leaders_.read();
  const auto at = leaders->find(id);
  return at == leaders->end() ? raft::no_node : at->second;
}

void Host::publish_leaders(const std::vector<std::shared_ptr<Replica>>& replicas) {
  bool changed = false;
  for (const auto& replica : replicas)
    changed =
        std::exchange(leaders_[replica->id()], replica->leader()) != replica->leader() || changed;
  if (changed)
    published_leaders_.publish(std::make_shared<const std::map<ShardId, NodeId>>(leaders_));
}

void Host::publish_report() {
  if (std::erase_if(leaders_, [this](const auto& each) { return !replicas_.find(each.first); }) > 0)
    published_leaders_.publish(std::make_shared<const std::map<ShardId, NodeId>>(leaders_));
  Report report;
  report.counters = context_.counters;
  report.disk_full = context_.is_full() && !replicas_.running().empty();
  for (const auto& [id, replica] : replicas_.running()) {
    report.replicas.push_back(replica->report());
    report.log_bytes += replica->core().log().bytes();
    report.retained_log_bytes += replica->retained_bytes();
  }
  replicas_.report_failures(report);
  report_.publish(std::make_shared<const Report>(std::move(report)));
}

}  // namespace ouro::strong
