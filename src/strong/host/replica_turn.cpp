// The part of replica_store.hpp that does no I/O: the batch of one turn.
#include "raft/format.hpp"
#include "strong/host/replica_store.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

void remove_entries(engine::Batch& batch, ShardId id, raft::Index first, raft::Index last) {
  for (raft::Index index = first; index <= last; ++index)
    batch.remove(shard_log_table, shard_entry_key(id, index));
}

Status stage_ready(engine::Batch& batch, ShardId id, DiskPosition& position,
                   const raft::Ready& ready) {
  const bool installs = ready.snapshot && ready.snapshot->index > position.applied.index;
  if (installs) {
    Result<AppliedState> installed = decode_applied_state(ready.snapshot->state);
    if (!installed) return installed.error();
    position.applied = std::move(*installed);
  }
  if (ready.hard)
    batch.put(shard_log_table, log_key(id, raft::hard_state_key),
              raft::encode_hard_state(*ready.hard));
  if (ready.snapshot)
    batch.put(shard_log_table, log_key(id, raft::snapshot_key),
              raft::encode_snapshot(*ready.snapshot));
  if (installs || ready.first > position.last + 1) {  // the new log does not continue the old one
    remove_entries(batch, id, position.first, std::min(ready.first - 1, position.last));
    position.first = ready.first;
  }
  remove_entries(batch, id, std::max(position.first, ready.last + 1), position.last);
  for (const raft::Entry& entry : ready.entries)
    batch.put(shard_log_table, shard_entry_key(id, entry.index), raft::encode_entry(entry));
  position.memory_first = ready.first;
  position.last = ready.last;
  return {};
}

void stage_trim(engine::Batch& batch, ShardId id, DiskPosition& position,
                const TurnWrites& writes) {
  const raft::Index first = std::clamp(std::min(writes.keep_from, position.memory_first),
                                       position.first, position.first + trimmed_entries_max);
  remove_entries(batch, id, position.first, first - 1);
  position.first = first;
  RetainedLog retained;
  if (first < position.memory_first) retained = {position.memory_first, writes.retained_bytes};
  if (std::exchange(position.recorded, retained) == retained) return;
  if (retained.end == 0)
    batch.remove(shard_log_table, log_key(id, retained_log_key));
  else
    batch.put(shard_log_table, log_key(id, retained_log_key), encode_retained_log(retained));
}

}  // namespace

Result<DiskPosition> stage_turn(engine::Batch& batch, ShardId id, DiskPosition position,
                                const TurnWrites& writes) {
  const raft::Index applied_before = position.applied.index;
  const RowSlot slot_before = position.applied.slot;
  std::string prefix = slot_prefix(id, slot_before);
  const auto replace_slot_if_due = [&] {
    if (!writes.replacement || writes.replacement->index != position.applied.index) return;
    position.applied.slot = writes.replacement->slot;
    position.applied.incomplete = false;
    prefix = slot_prefix(id, position.applied.slot);
  };
  replace_slot_if_due();
  for (const raft::Entry& entry : writes.committed) {
    Status applied = advance_applied(position.applied, entry);
    if (applied && entry.kind == raft::EntryKind::command)
      applied = stage_rows(batch, prefix, entry.data);
    if (!applied) return applied.error();
    replace_slot_if_due();
  }
  if (writes.ready != nullptr)
    if (Status staged = stage_ready(batch, id, position, *writes.ready); !staged)
      return staged.error();
  stage_trim(batch, id, position, writes);
  if (position.applied.index != applied_before || position.applied.slot != slot_before)
    batch.put(shard_log_table, log_key(id, applied_state_key),
              encode_applied_state(position.applied));
  return position;
}

}  // namespace ouro::strong
