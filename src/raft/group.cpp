#include "raft/group.hpp"

#include "base/check.hpp"
#include "raft/core.hpp"
#include "raft/storage.hpp"
#include "raft/waiters.hpp"
#include "raft/wire.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/nursery.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ouro::raft {
namespace {

/// Longer than the transport needs to detect a dead connection, because a timeout makes the leader
/// send everything that is in flight again.
constexpr Duration packet_idle_timeout = std::chrono::seconds(10);

/// The number of entries between two snapshots, and of those kept behind one. Even a small entry
/// can be slow to apply, and a node that catches up applies them without a pause. The number grows
/// with a large state, which takes longer to write and to send.
std::size_t entries_kept(std::size_t state_size) {
  constexpr std::size_t entries_min = 256, state_bytes_per_entry = 2048;
  return std::max(entries_min, state_size / state_bytes_per_entry);
}

/// The cost of the last `count` applied entries and of all later ones.
std::size_t tail_cost(const Log& log, Index applied, std::size_t count) {
  std::size_t bytes = 0;
  for (Index index = log.last(); index >= log.first() && index + count > applied; --index)
    bytes += cost(log.at(index));
  return bytes;
}

CoreOptions core_options(NodeId self, const GroupOptions& options) {
  CoreOptions core;
  core.self = self;
  core.heartbeat_ticks = options.heartbeat_ticks;
  core.election_ticks = options.election_ticks;
  core.append_bytes_max = options.append_bytes_max;
  core.window.bytes = options.in_flight_bytes_max;
  core.pending_bytes_max = options.pending_bytes_max;
  return core;
}

Result<Stored> first_state(const Initial& initial) {
  Stored stored;
  stored.hard.group = initial.group;
  if (!initial.foundation) return stored;
  const Members& members = initial.foundation->members;
  if (const Status sound = check_members(members); !sound) return sound.error();
  if (initial.group == 0)
    return Error{ErrorCode::invalid_argument, "a new Raft group needs an id other than 0"};
  stored.hard.term = 1;
  stored.hard.commit = 1;
  stored.snapshot = {
      1, 1, {members.voters, {}, members.learners}, SharedBytes(initial.foundation->state)};
  return stored;
}

}  // namespace

struct Group::Impl {
  using Committed = Result<engine::Sequence>;

  Impl(Parts parts_, GroupOptions options_)
      : parts(parts_),
        options(options_),
        clock(parts_.loop.clock()),
        storage(parts_.db, parts_.table),
        waiters(clock),
        nursery(parts_.loop.executor(), clock),
        ticker(clock.make_timer()),
        last_read(parts_.loop.random().next()) {}

  Status open(const Initial& initial);
  Task<void> run();
  void look_at_learners();
  void pump();
  void apply();
  void compact();
  bool is_readable(std::string_view snapshot);
  std::optional<Packet> receive(NodeId from, const Message& message);
  void count_rollback();
  Task<void> save(Ready ready);
  Task<Committed> commit(const Ready& ready);
  Task<void> send(Packet packet);
  void stop(const Error& error);
  bool is_over() const { return closing || !stopped_by.empty() || !core->problem().empty(); }
  Error over() const;
  Status applied_all(const raft::Committed& committed);

  Parts parts;
  GroupOptions options;
  Clock& clock;
  Storage storage;
  std::optional<Core> core;
  Waiters waiters;
  Nursery nursery;
  std::unique_ptr<Timer> ticker;
  std::uint64_t last_read;  // random at first: an answer may be meant for an earlier run
  bool started = false, closing = false;
  std::string stopped_by, not_compacted, unreadable;
  std::size_t bytes_since_snapshot = 0, entries_since_snapshot = 0;
  std::size_t state_size = 0;  // at the last snapshot, even if that was too large
  std::uint64_t last_forgot = 0;
  unsigned rollbacks = 0;
  std::tuple<Role, Term, NodeId, Index, Index, Index> seen{};
};

Status Group::Impl::open(const Initial& initial) {
  auto loaded = storage.load();
  if (!loaded) return loaded.error();
  if (!*loaded) {
    auto first = first_state(initial);
    if (!first) return first.error();
    if (initial.foundation)
      if (const Status founded = storage.found(*first); !founded) return founded;
    *loaded = std::move(*first);
  }
  core.emplace(core_options(parts.self, options), parts.loop.random(), std::move(**loaded));
  count_rollback();
  apply();
  if (!stopped_by.empty()) return Error{ErrorCode::corruption, stopped_by};
  return {};
}

Task<void> Group::Impl::run() {
  Instant next = clock.now() + options.tick;
  while (!is_over()) {
    if (clock.now() >= next) {
      look_at_learners();
      core->tick();
      pump();
      // A process that stood still has not heard its leader either: it gets its time anew.
      next = std::max(next, clock.now() - options.tick) + options.tick;
    }
    co_await ticker->wait_until(next);
  }
  waiters.end(over());
}

// An idle one hears of its leader now and then only. After a restart it knows none, and must not
// wait for its turn.
void Group::Impl::look_at_learners() {
  if (core->role() != Role::leader) return;
  for (const NodeId learner : core->log().configuration().learners)
    if (!parts.loop.peers().reachable(learner)) core->unreachable(learner);
}

// After each change of the core: lets everything out that it wants.
void Group::Impl::pump() {
  if (is_over()) return waiters.end(over());
  count_rollback();
  apply();
  compact();
  if (auto ready = core->take_ready()) nursery.spawn(save(std::move(*ready)));
  for (Packet& packet : core->take_packets()) nursery.spawn(send(std::move(packet)));
  for (const ReadResult& result : core->take_reads()) waiters.read(result);
  const auto now = std::tuple(core->role(), core->term(), core->leader(), core->commit(),
                              core->applied(), core->log().configuration_index());
  if (std::exchange(seen, now) != now) waiters.something_changed();
}

// forget_log() uses the group's id as its number: that disk has lost nothing.
void Group::Impl::count_rollback() {
  const HardState& hard = core->hard();
  if (hard.forgot != 0 && hard.forgot != hard.group && hard.forgot != last_forgot) ++rollbacks;
  last_forgot = hard.forgot;
}

void Group::Impl::apply() {
  const Status applied = applied_all(core->take_committed(SIZE_MAX));
  if (!applied) stop(applied.error());
}

Status Group::Impl::applied_all(const raft::Committed& committed) {
  if (committed.snapshot) {
    const Snapshot& snapshot = *committed.snapshot;
    if (const Status done = parts.machine.restore(snapshot.state, snapshot.index); !done)
      return done;
    waiters.skipped(snapshot.index);
    bytes_since_snapshot = entries_since_snapshot = 0;
    state_size = snapshot.state.size();
  }
  for (const Entry& entry : committed.entries) {
    if (entry.kind == EntryKind::command)
      parts.machine.apply(entry.index, entry.term, entry.data.view());
    bytes_since_snapshot += cost(entry);
    ++entries_since_snapshot;
    waiters.applied(entry.index, entry.term);
  }
  return {};
}

void Group::Impl::compact() {
  const bool is_due = bytes_since_snapshot > options.log_bytes_kept ||
                      entries_since_snapshot >= entries_kept(state_size) ||
                      parts.machine.wants_snapshot();
  if (!is_due || is_over()) return;
  bytes_since_snapshot = entries_since_snapshot = 0;
  std::string state = parts.machine.snapshot();
  if (state.empty()) return;  // the state machine has nothing that could replace the log
  state_size = state.size();
  if (!is_readable(state)) return;
  const std::size_t tail = tail_cost(core->log(), core->applied(), entries_kept(state_size));
  const Status done =
      core->compact(SharedBytes(std::move(state)), std::min(tail, options.log_bytes_kept));
  not_compacted = done ? std::string() : done.error().message;
}

bool Group::Impl::is_readable(std::string_view snapshot) {
  const Status checked = parts.machine.check_snapshot(snapshot);
  unreadable =
      checked ? std::string()
              : "the log is kept, because its snapshot is unreadable: " + checked.error().message;
  return checked.has_value();
}

// The core replaces its log with a snapshot before the state machine sees that.
std::optional<Packet> Group::Impl::receive(NodeId from, const Message& message) {
  std::optional<Packet> packet = decode_packet(from, parts.self, message);
  if (packet && packet->kind == PacketKind::install_snapshot &&
      packet->snapshot.index > core->commit() && !is_readable(packet->snapshot.state))
    return std::nullopt;
  return packet;
}

Task<void> Group::Impl::save(Ready ready) {
  for (;;) {
    Committed written = co_await commit(ready);
    if (closing) co_return;
    if (written) break;
    const ErrorCode code = written.error().code;
    if (code != ErrorCode::busy && code != ErrorCode::no_space) {
      stop(written.error());
      pump();
      co_return;
    }
    // Nothing was queued, so nothing is promised. Others can lead meanwhile.
    core->resign();
    pump();
    co_await sleep_until(clock, clock.now() + options.tick);
    if (closing) co_return;
  }
  storage.saved(ready);
  core->persisted();
  pump();
}

Task<Group::Impl::Committed> Group::Impl::commit(const Ready& ready) {
  auto start = [this, &ready](Reply<Committed> reply) {
    const auto done = std::make_shared<Reply<Committed>>(std::move(reply));
    const auto durability = ready.must_sync ? engine::Durability::disk : engine::Durability::os;
    const Status queued =
        parts.db.commit(storage.batch(ready), durability,
                        [done](Committed committed) { (*done)(std::move(committed)); });
    if (!queued) (*done)(queued.error());
  };
  auto waiting = await_reply<Committed>(start);
  co_return co_await std::move(waiting);
}

Task<void> Group::Impl::send(Packet packet) {
  const NodeId to = packet.to;
  const bool is_snapshot = packet.kind == PacketKind::install_snapshot;
  auto call = call_bulk(parts.loop.peers(), clock,
                        {to, PeerLane::control, packet_idle_timeout, [this] { return closing; }},
                        encode_packet(packet));
  const Result<Message> answer = co_await std::move(call);
  if (closing || (answer && !is_snapshot)) co_return;
  if (is_snapshot) core->snapshot_ended(to, answer.has_value());
  // After busy the earlier packets still arrive, and the follower reports the gap behind them.
  if (!answer && answer.error().code != ErrorCode::busy) core->unreachable(to);
  pump();
}

void Group::Impl::stop(const Error& error) { stopped_by = "Raft stopped: " + error.message; }

Error Group::Impl::over() const {
  if (closing)
    return {ErrorCode::connection_lost, "the node is shutting down: the outcome is unknown"};
  return {ErrorCode::connection_lost, stopped_by.empty() ? core->problem() : stopped_by};
}

Group::Group(Parts parts, GroupOptions options) : impl_(std::make_unique<Impl>(parts, options)) {}

Group::~Group() = default;

Status Group::open(const Initial& initial) { return impl_->open(initial); }

void Group::start() {
  check(impl_->core.has_value());
  impl_->started = true;
  impl_->nursery.spawn(impl_->run());
}

Task<void> Group::close() {
  Impl& impl = *impl_;
  impl.closing = true;
  impl.ticker->wake();
  impl.waiters.end(impl.over());
  co_await impl.waiters.all_gone();
  co_await impl.nursery.close();
}

Task<Message> Group::answer(NodeId from, Message message, Instant) {
  Impl& impl = *impl_;
  if (impl.started && !impl.is_over()) {
    if (auto packet = impl.receive(from, message)) {
      impl.core->step(std::move(*packet));
      impl.pump();
    }
  }
  Message taken;
  taken.kind = message.kind;
  co_return taken;
}

void Group::set_durable_commit(bool durable) { impl_->core->set_durable_commit(durable); }

std::optional<Message> Group::committed_after(Index index, NodeId to) const {
  if (!impl_->started || impl_->is_over()) return std::nullopt;
  const std::optional<Packet> packet = impl_->core->committed_after(index, to);
  return packet ? std::optional(encode_packet(*packet)) : std::nullopt;
}

void Group::take_from_peer(NodeId from, const Message& message) {
  if (!impl_->started || impl_->is_over()) return;
  std::optional<Packet> packet = impl_->receive(from, message);
  if (!packet) return;
  impl_->core->take_from_peer(std::move(*packet));
  impl_->pump();
}

GroupStatus Group::status() const {
  GroupStatus status;
  if (!impl_->core) return status;
  status = impl_->core->status();
  status.rollbacks = impl_->rollbacks;
  if (status.problem.empty()) status.problem = impl_->stopped_by;
  status.stopped = !status.problem.empty();
  if (status.stopped) {  // it hears nobody any more
    status.role = Role::follower;
    status.leader = no_node;
  }
  if (status.problem.empty() && impl_->core->disk_hangs())
    status.problem = "a write to the metadata disk is stalled: this node cannot be the leader";
  status.rejected_snapshot = status.problem.empty() && !impl_->unreadable.empty();
  if (status.rejected_snapshot) status.problem = impl_->unreadable;
  if (status.problem.empty()) status.problem = impl_->not_compacted;
  return status;
}

Task<Result<Index>> Group::propose(std::string command, Instant deadline) {
  Impl& impl = *impl_;
  if (impl.is_over()) co_return Error{ErrorCode::closed, impl.over().message};
  const Waiters::Visit visit(impl.waiters);
  Result<Index> placed = impl.core->propose(SharedBytes(std::move(command)));
  if (!placed) co_return placed;
  const auto outcome = impl.waiters.expect(*placed, impl.core->term());
  impl.pump();
  const auto told = co_await outcome->next(deadline);
  impl.waiters.forget(*placed, outcome);
  if (told) co_return *told;
  co_return Error{ErrorCode::timeout, "the proposal at index " + std::to_string(*placed) +
                                          " was not committed in time; it may still be"};
}

Task<bool> Group::wait_applied(Index index, Instant deadline) {
  Impl& impl = *impl_;
  const Waiters::Visit visit(impl.waiters);
  while (impl.core->applied() < index) {
    if (impl.is_over() || impl.clock.now() >= deadline) co_return false;
    co_await impl.waiters.change(deadline);
  }
  co_return true;
}

Task<Result<Index>> Group::read_barrier(Instant deadline) {
  Impl& impl = *impl_;
  const Waiters::Visit visit(impl.waiters);
  const Duration patience = impl.options.tick * impl.options.election_ticks;
  while (!impl.is_over() && impl.clock.now() < deadline) {
    const std::uint64_t id = ++impl.last_read;
    const auto inbox = impl.waiters.ask(id);
    impl.core->read(id);
    impl.pump();
    const auto told = co_await inbox->next(std::min(deadline, impl.clock.now() + patience));
    impl.waiters.forget_read(id);
    if (told && told->index) {
      const bool reached = co_await wait_applied(*told->index, deadline);
      if (reached) co_return *told->index;
    } else if (told) {  // no leader: look again when that changes, or soon
      const Instant soon = std::min(deadline, impl.clock.now() + impl.options.tick);
      co_await impl.waiters.change(soon);
    }
  }
  if (impl.is_over()) co_return impl.over();
  co_return Error{
      ErrorCode::timeout,
      "no metadata leader confirmed the read in time: check that a majority of the voters is up"};
}

Task<Status> Group::change_members(Members members, Instant deadline) {
  Impl& impl = *impl_;
  if (impl.is_over()) co_return Error{ErrorCode::closed, impl.over().message};
  const Waiters::Visit visit(impl.waiters);
  const Result<Index> begun = impl.core->change_members(members);
  if (!begun) co_return begun.error();
  impl.pump();
  const Configuration wanted{members.voters, {}, members.learners};
  while (!impl.is_over()) {
    const Log& log = impl.core->log();
    if (log.configuration() == wanted && log.configuration_index() <= impl.core->commit())
      co_return Status();
    if (impl.core->role() != Role::leader)
      co_return Error{
          ErrorCode::connection_lost,
          "leadership was lost during the membership change: check the members and retry"};
    if (impl.clock.now() >= deadline)
      co_return Error{ErrorCode::timeout, "the membership change is still waiting for a majority"};
    co_await impl.waiters.change(deadline);
  }
  co_return impl.over();
}

Task<Status> Group::force_leadership(std::vector<SharedBytes> commands, Instant deadline) {
  Impl& impl = *impl_;
  if (impl.is_over()) co_return Error{ErrorCode::closed, impl.over().message};
  const Waiters::Visit visit(impl.waiters);
  const Status forced = impl.core->force_leadership(std::move(commands));
  if (!forced) co_return forced;
  impl.core->campaign_now();
  impl.pump();
  while (!impl.is_over()) {
    if (impl.core->log().configuration_index() <= impl.core->commit()) co_return Status();
    if (impl.clock.now() >= deadline)
      co_return Error{ErrorCode::timeout, "the new configuration is not durable yet"};
    co_await impl.waiters.change(deadline);
  }
  co_return impl.over();
}

Task<Status> Group::transfer_leadership(NodeId to, Instant deadline) {
  Impl& impl = *impl_;
  if (impl.is_over()) co_return Error{ErrorCode::closed, impl.over().message};
  const Waiters::Visit visit(impl.waiters);
  const Status begun = impl.core->transfer(to);
  if (!begun) co_return begun;
  impl.pump();
  while (!impl.is_over() && impl.clock.now() < deadline) {
    const NodeId leader = impl.core->leader();
    if (leader == to || (leader != no_node && leader != impl.parts.self)) co_return Status();
    co_await impl.waiters.change(deadline);
  }
  if (impl.is_over()) co_return impl.over();
  co_return Error{ErrorCode::timeout,
                  "the leadership transfer timed out: check that the target node is up to date"};
}

}  // namespace ouro::raft
