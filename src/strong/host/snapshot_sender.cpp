#include "strong/host/snapshot_sender.hpp"

#include "kv/flow/governor.hpp"
#include "runtime/on_lane.hpp"
#include "strong/host/replica_stream.hpp"
#include "strong/host/shard_rows.hpp"

#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

class SnapshotSender {
 public:
  explicit SnapshotSender(ReplicaStream& stream)
      : stream_(stream), replica_(stream.replica()), host_(replica_.host()) {
    chunk_.id = replica_.id();
    chunk_.group = replica_.group();
    chunk_.term = stream.term();
    chunk_.stream = host_.parts.loop.random().next();
  }

  Task<Result<raft::Index>> run() {
    Status done = co_await send_rows();
    if (done) done = co_await send_end(0);
    // An incomplete receiver has applied more than that, and now waits for the stream.
    while (!done && done.error().code == ErrorCode::would_block) {
      stream_.pin().in_memory = false;
      chunk_.end.reset();
      co_await sleep_until(host_.parts.loop.clock(), host_.now() + host_tick);
      done = co_await send_end(replica_.visible().index);
    }
    if (!done) co_return done.error();
    co_return state_.index;
  }

 private:
  /// Before that, sends entries up to `at_least`, and until the log in memory can take over.
  Task<Status> send_end(raft::Index at_least) {
    while (state_.index < at_least || !replica_.core().log().matches(state_.index, state_.term)) {
      const Status sent = co_await send_entries();
      if (!sent) co_return sent;
    }
    stream_.pin().in_memory = true;
    chunk_.end = state_;
    co_return co_await send(empty_rows_command());
  }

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
    if (state->incomplete) co_return Error{ErrorCode::corruption, "this replica has lost rows"};
    state_ = std::move(*state);
    const std::shared_ptr<const Rows> rows = make_shard_rows(db, chunk_.id, state_.slot);
    std::string next;
    do {
      auto read = [rows, snapshot, next, bytes = stream_.chunk_bytes()] {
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
    const auto entries = co_await stream_.read_entries(state_.index + 1, replica_.visible().index);
    if (!entries) co_return entries.error();
    const std::string head = empty_rows_command();
    std::string command = head;
    for (const raft::Entry& entry : *entries) {
      if (Status next = advance_applied(state_, entry); !next) co_return next;
      if (entry.kind == raft::EntryKind::command && entry.data.view().starts_with(head))
        command.append(entry.data.view().substr(head.size()));
    }
    co_return co_await send(std::move(command));
  }

  Task<Status> send(std::string command) {
    chunk_.rows = SharedBytes(std::move(command));
    const Result<SharedBytes> reply = co_await stream_.call(to_message(chunk_));
    ++chunk_.sequence;
    co_return reply ? Status() : Status(reply.error());
  }

  ReplicaStream& stream_;
  Replica& replica_;
  HostContext& host_;
  StreamChunk chunk_;
  AppliedState state_;  // what the chunks so far amount to
};

}  // namespace

Task<Result<raft::Index>> send_snapshot(ReplicaStream& stream) {
  SnapshotSender sender(stream);
  co_return co_await sender.run();
}

}  // namespace ouro::strong
