#include "strong/host/snapshot_receiver.hpp"

#include "base/check.hpp"
#include "kv/flow/governor.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/reply.hpp"
#include "strong/host/replica.hpp"
#include "strong/host/slot_loader.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration stream_silence_max = std::chrono::seconds(30);
constexpr Duration apply_pause_max = std::chrono::seconds(10);
constexpr Duration engine_busy_pause = std::chrono::milliseconds(20);
constexpr unsigned engine_busy_attempts = 250;
/// A smaller snapshot is not worth files of its own, unless chunks are smaller too.
constexpr std::size_t loaded_bytes_min = std::size_t{256} << 10;

}  // namespace

Task<Status> SnapshotReceiver::receive(NodeId from, StreamChunk chunk) {
  HostContext& host = replica_.host();
  if (Status open = replica_.accepts_stream(chunk.group, chunk.term); !open) co_return open;
  if (writing_) co_return Error{ErrorCode::busy, "the replica is writing another chunk"};
  if (replacement_) co_return Error{ErrorCode::busy, "the replica is installing a snapshot"};
  if (chunk.sequence == 0) open(from, chunk);
  if (!stream_ || stream_->id != chunk.stream || stream_->next != chunk.sequence)
    co_return Error{ErrorCode::stale_epoch, "the stream was abandoned"};
  writing_ = true;
  const Status done = co_await store(chunk);
  writing_ = false;
  if (!done || replica_.is_stopped()) {
    abandon();
    co_return done ? Status(Error{ErrorCode::closed, "the replica has stopped"}) : done;
  }
  ++stream_->next;
  stream_->heard = host.now();
  stream_->term = chunk.term;
  stream_->commit = replica_.core().commit();
  stream_->bytes += chunk.rows.size();
  host.counters.snapshot_bytes_received += chunk.rows.size();
  if (!chunk.end) co_return Status();
  if (replica_.is_incomplete() && chunk.end->index < replica_.core().applied()) {
    stream_->pause_until = host.now() + apply_pause_max;
    co_return Error{ErrorCode::would_block, "the replica has applied later entries"};
  }
  install(from, chunk);
  co_return Status();
}

void SnapshotReceiver::open(NodeId from, const StreamChunk& first) {
  const HostContext& host = replica_.host();
  abandon();
  stream_ = Stream{first.stream, 0, ++last_slot_, from, host.now(), host.now()};
  check(stream_->slot > replica_.visible().slot);
  if (!std::exchange(load_failed_, false) &&
      first.rows.size() >= std::min(loaded_bytes_min, host.parts.log_bytes / 8))
    stream_->loader = std::make_shared<SlotLoader>(host.db(), replica_.id(), stream_->slot);
}

Task<Status> SnapshotReceiver::store(const StreamChunk& chunk) {
  HostContext& host = replica_.host();
  const SharedBytes no_rows(empty_rows_command());
  if (chunk.rows.view() == no_rows.view()) stream_->paced = false;
  if (stream_->paced) co_await host.governor->admit(chunk.rows.size());
  if (stream_->loader && !replica_.is_stopped()) {
    const Nursery::Ticket ticket = host.nursery.ticket();  // keeps the database open
    // On the lane that drops slots, so that no drop overtakes an install.
    auto work = [loader = stream_->loader, rows = chunk.end ? no_rows : chunk.rows] {
      return loader->take(rows.view());
    };
    auto loading = on_lane<bool>(*host.storage.upkeep_lane, std::move(work));
    const Result<bool> loaded = co_await std::move(loading);
    load_failed_ = !loaded;
    if (!loaded) co_return loaded.error();
    if (*loaded) co_return Status();
    stream_->loader.reset();
  }
  engine::Batch batch;
  const Status staged = stage_rows(batch, slot_prefix(replica_.id(), stream_->slot), chunk.rows);
  if (!staged || batch.empty() || replica_.is_stopped()) co_return staged;
  co_return co_await write(std::move(batch));
}

// Not synced: the batch that switches the slot is, and it comes later in the engine's log.
Task<Status> SnapshotReceiver::write(engine::Batch batch) {
  HostContext& host = replica_.host();
  auto start = [&host, &batch](Reply<Status> reply) {
    const auto shared = std::make_shared<Reply<Status>>(std::move(reply));
    const Status queued = host.db().commit(
        batch, engine::Durability::os, [shared](const Result<engine::Sequence>& written) {
          (*shared)(written ? Status() : Status(written.error()));
        });
    if (!queued) (*shared)(queued);
  };
  for (unsigned attempt = 1;; ++attempt) {
    auto writing = await_reply<Status>(start);
    const Status written = co_await std::move(writing);
    if (written || written.error().code != ErrorCode::busy || attempt == engine_busy_attempts)
      co_return written;
    co_await sleep_until(host.parts.loop.clock(), host.now() + engine_busy_pause);
    if (replica_.is_stopped()) co_return written;
  }
}

void SnapshotReceiver::install(NodeId from, StreamChunk& chunk) {
  check(!stream_->loader);  // all rows are in the database
  AppliedState& state = *chunk.end;
  state.slot = stream_->slot;
  const SharedBytes descriptor(encode_applied_state(state));
  raft::Packet packet;
  packet.kind = raft::PacketKind::install_snapshot;
  packet.from = from;
  packet.to = replica_.host().parts.self;
  packet.group = chunk.group;
  packet.term = chunk.term;
  packet.snapshot = {state.index, state.term, state.configuration, descriptor};
  replica_.step(std::move(packet));
  replica_.host().request_turn(replica_.id());
  // The core declines a snapshot that its log already covers.
  if (const raft::Core& core = replica_.core();
      core.log().snapshot().state.view() != descriptor.view()) {
    const bool installs_another = core.log().snapshot().index > core.applied();
    if (!replica_.is_incomplete() || installs_another || state.index > core.commit())
      return abandon();
    replacement_ = SlotReplacement{state.index, state.slot};
  }
  stream_.reset();
  ++replica_.host().counters.snapshots_received;
}

// Entries that are not applied stay in memory, which bounds the pause too.
bool SnapshotReceiver::pauses_apply() const {
  const HostContext& host = replica_.host();
  return stream_ && host.now() < stream_->pause_until && replica_.core().term() == stream_->term &&
         replica_.core().log().bytes() < host.log_share + write_size_max;
}

std::optional<StreamProgress> SnapshotReceiver::progress() const {
  if (!stream_) return std::nullopt;
  return StreamProgress{stream_->from, stream_->bytes, replica_.host().now() - stream_->began};
}

// A chunk may take any time to arrive. As long as the sender is connected, its term lasts and the
// replica still needs the rows, it either continues the stream or replaces it with a new one.
void SnapshotReceiver::tick() {
  if (!stream_ || writing_) return;
  const HostContext& host = replica_.host();
  const raft::Core& core = replica_.core();
  if (host.parts.loop.peers().reachable(stream_->from) && core.term() <= stream_->term &&
      (core.commit() == stream_->commit || replica_.is_incomplete()) && !host.is_full())
    stream_->heard = host.now();
  if (host.now() - stream_->heard >= stream_silence_max) abandon();
}

void SnapshotReceiver::switched(RowSlot slot) {
  replacement_.reset();
  drop({replica_prefix(replica_.id()), slot_prefix(replica_.id(), slot)});
}

void SnapshotReceiver::abandon() {
  if (stream_ && !replica_.is_stopped()) {
    // Destroying the loader removes files, which may block.
    if (stream_->loader)
      replica_.host().storage.upkeep_lane->post([loader = std::move(stream_->loader)] {});
    drop(slot_range(replica_.id(), stream_->slot));
  }
  stream_.reset();
}

// What an error leaves behind is dropped when the replica is opened next.
void SnapshotReceiver::drop(engine::Range range) {
  HostContext& host = replica_.host();
  host.storage.upkeep_lane->post([&db = host.db(), range = std::move(range)] {
    static_cast<void>(clear_range(db, shard_rows_table, range));
  });
}

}  // namespace ouro::strong
