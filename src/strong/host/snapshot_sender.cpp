#include "strong/host/snapshot_sender.hpp"

#include "base/check.hpp"
#include "kv/flow/governor.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/on_lane.hpp"
#include "strong/host/replica.hpp"
#include "strong/host/shard_rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr unsigned streams_per_host = 2;
constexpr std::size_t stream_chunk_min = std::size_t{4} << 10;
constexpr std::size_t stream_chunk_max = std::size_t{1} << 20;
/// Includes the wait for the receiver's rate limit, which all its transfers share.
constexpr Duration stream_idle_timeout = std::chrono::seconds(60);
constexpr Duration stream_install_time = std::chrono::seconds(2);
constexpr Duration stream_failure_pause = std::chrono::milliseconds(500);

class SnapshotSender {
 public:
  SnapshotSender(Replica& replica, NodeId to, raft::Term term)
      : replica_(replica),
        host_(replica.host()),
        to_(to),
        chunk_bytes_(std::clamp(host_.parts.log_bytes / 4, stream_chunk_min, stream_chunk_max)) {
    chunk_.id = replica.id();
    chunk_.group = replica.group();
    chunk_.term = term;
    chunk_.stream = host_.parts.loop.random().next();
  }

  bool leads() const {
    const raft::Core& core = replica_.core();
    return !replica_.is_stopped() && core.term() == chunk_.term && core.followers().contains(to_);
  }

  Task<Status> run() {
    Status done = co_await send_rows();
    // Entries are sent until the log in memory can take over.
    while (done && !replica_.core().log().matches(state_.index, state_.term))
      done = co_await send_entries();
    if (!done) co_return done;
    replica_.pins().at(to_).in_memory = true;
    chunk_.end = state_;
    done = co_await send(empty_rows_command());
    // The pin protects the log until the replica has acknowledged the snapshot to Raft.
    const Instant enough = host_.now() + stream_install_time;
    while (done && leads() && replica_.core().followers().at(to_).match() < state_.index &&
           host_.now() < enough)
      co_await sleep_until(host_.parts.loop.clock(), host_.now() + host_tick);
    co_return done;
  }

 private:
  Task<Status> send_rows() {
    engine::Db& db = host_.db();
    const std::shared_ptr<const engine::Snapshot> snapshot = db.snapshot();
    auto read_state = [&db, snapshot, id = chunk_.id]() -> Result<AppliedState> {
      const auto row = db.get(shard_log_table, log_key(id, applied_state_key), {snapshot.get()});
      if (!row) return row.error();
      return decode_applied_state(*row ? (*row)->view() : std::string_view());
    };
    auto reading_state = on_lane<AppliedState>(host_.parts.read_lane, std::move(read_state));
    Result<AppliedState> state = co_await std::move(reading_state);
    if (!state) co_return state.error();
    state_ = std::move(*state);
    const std::shared_ptr<const Rows> rows = make_shard_rows(db, chunk_.id, state_.slot);
    std::string next;
    do {
      auto read = [rows, snapshot, next, bytes = chunk_bytes_] {
        return read_row_chunk(*rows, snapshot.get(), next, bytes);
      };
      auto reading = on_lane<RowChunk>(host_.parts.read_lane, std::move(read));
      Result<RowChunk> chunk = co_await std::move(reading);
      if (!chunk) co_return chunk.error();
      next = std::move(chunk->next);
      const Status sent = co_await send(std::move(chunk->command));
      if (!sent) co_return sent;
      if (!next.empty()) co_await host_.governor->admit(chunk_.rows.size());
    } while (!next.empty());
    // The entries that follow are not paced, or the stream might never overtake the clients.
    co_return co_await send(empty_rows_command());
  }

  Task<Status> send_entries() {
    auto read = [&db = host_.db(), id = chunk_.id, from = state_.index + 1,
                 to = replica_.visible().index,
                 bytes = chunk_bytes_] { return read_log(db, id, from, to, bytes); };
    auto reading = on_lane<std::vector<raft::Entry>>(host_.parts.read_lane, std::move(read));
    const Result<std::vector<raft::Entry>> entries = co_await std::move(reading);
    if (!entries) co_return entries.error();
    const std::string head = empty_rows_command();
    std::string command = head;
    Replica::StreamPin& pin = replica_.pins().at(to_);
    for (const raft::Entry& entry : *entries) {
      if (Status next = advance_applied(state_, entry); !next) co_return next;
      if (entry.kind == raft::EntryKind::command && entry.data.view().starts_with(head))
        command.append(entry.data.view().substr(head.size()));
      pin.bytes += raft::cost(entry);
    }
    pin.next = state_.index + 1;
    co_return co_await send(std::move(command));
  }

  // Checked after each read: a replica that no longer leads may have dropped the rows.
  Task<Status> send(std::string command) {
    if (!leads()) co_return Error{ErrorCode::not_leader, "the term has ended"};
    chunk_.rows = SharedBytes(std::move(command));
    Loop& loop = host_.parts.loop;
    const auto cancelled = [this] { return host_.closing || !leads(); };
    auto call =
        call_bulk(loop.peers(), loop.clock(), {to_, PeerLane::bulk, stream_idle_timeout, cancelled},
                  to_message(chunk_));
    const Result<Message> response = co_await std::move(call);
    ++chunk_.sequence;
    const ShardReply reply = read_reply(response);
    co_return reply.result ? Status() : Status(reply.result.error());
  }

  Replica& replica_;
  HostContext& host_;
  const NodeId to_;
  const std::size_t chunk_bytes_;
  StreamChunk chunk_;
  AppliedState state_;  // what the chunks so far amount to
};

Task<void> stream_snapshot(std::shared_ptr<Replica> replica, NodeId to, raft::Term term) {
  HostContext& host = replica->host();
  SnapshotSender sender(*replica, to, term);
  const Status sent = co_await sender.run();
  if (sent) {
    ++host.counters.snapshots_sent;
  } else if (sender.leads()) {
    host.parts.log(true, fmt::format("msg=\"sending a shard failed\" {} to={} cause={:?}",
                                     replica->title(), to_integer(to), sent.error().message));
    co_await sleep_until(host.parts.loop.clock(), host.now() + stream_failure_pause);
  }
  check(host.streams > 0 && replica->pins().contains(to));
  --host.streams;
  replica->pins().erase(to);
  if (sender.leads()) replica->core().snapshot_ended(to, sent.has_value());
}

}  // namespace

void start_snapshot(const std::shared_ptr<Replica>& replica, NodeId to, raft::Term term) {
  HostContext& host = replica->host();
  if (host.streams >= streams_per_host || replica->pins().contains(to))
    return replica->core().snapshot_ended(to, false);
  ++host.streams;
  replica->pins()[to] = {replica->visible().index + 1, replica->applied_bytes()};
  host.nursery.spawn(stream_snapshot(replica, to, term));
}

}  // namespace ouro::strong
