#include "strong/host/replica_store.hpp"

#include "base/coding.hpp"
#include "engine/reserve.hpp"
#include "raft/format.hpp"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

Error inconsistent_replica(const char* what) {
  return {ErrorCode::corruption, std::string("a shard replica is corrupt: ") + what};
}

engine::Range entries_before(ShardId id, raft::Index end) {
  return {shard_entry_key(id, 0), shard_entry_key(id, end)};
}

engine::Range shard_entries(ShardId id) { return entries_before(id, raft::number_max + 1); }

Result<raft::Entry> entry_at(ShardId id, const engine::Iterator& row) {
  const auto index = raft::entry_index(row.key().substr(replica_prefix(id).size()));
  if (!index) return inconsistent_replica("its log has a malformed key");
  return raft::decode_entry(*index, SharedBytes(nullptr, row.value()));
}

/// Error not_found if the row is absent.
Result<SharedBytes> log_row(engine::Db& db, ShardId id, std::string_view name) {
  const auto row = db.get(shard_log_table, log_key(id, name));
  if (!row) return row.error();
  if (!*row) return Error{ErrorCode::not_found, "a shard replica lacks a record"};
  return **row;
}

template <class Decode>
auto log_record(engine::Db& db, ShardId id, std::string_view name, Decode decode)
    -> decltype(decode(SharedBytes())) {
  const Result<SharedBytes> row = log_row(db, id, name);
  if (!row) return row.error();
  return decode(*row);
}

bool is_lost_record(const Error& error) {
  return error.code == ErrorCode::not_found || error.code == ErrorCode::corruption;
}

/// Finds the start of the stored log, and returns the first entry that is worth reading.
Result<raft::Index> skip_retained_entries(engine::Db& db, ShardId id, StoredReplica& replica) {
  const auto recorded = log_record(db, id, retained_log_key, decode_retained_log);
  if (!recorded && recorded.error().code == ErrorCode::not_found) return raft::Index();
  if (!recorded) return recorded.error();
  if (recorded->end > replica.raft.snapshot.index + 1)
    return inconsistent_replica("its retained log is ahead of its snapshot");
  replica.position.recorded = *recorded;
  const auto rows =
      db.scan(shard_log_table, entries_before(id, recorded->end), {.fill_cache = false});
  rows->seek_to_first();
  if (Status read = rows->status(); !read) return read.error();
  if (rows->valid()) {
    const Result<raft::Entry> oldest = entry_at(id, *rows);
    if (!oldest) return oldest.error();
    replica.position.first = oldest->index;
    replica.retained_bytes = recorded->bytes;
  }
  return recorded->end;
}

Status load_entries(engine::Db& db, const ReplicaOrder& order, StoredReplica& replica) {
  const raft::Index snapshot = replica.raft.snapshot.index;
  DiskPosition& position = replica.position;
  position.first = snapshot + 1;
  position.last = snapshot;
  const Result<raft::Index> from = skip_retained_entries(db, order.id, replica);
  if (!from) return from.error();
  std::deque<raft::Entry> entries;
  std::size_t bytes = 0;
  const auto rows = db.scan(shard_log_table, shard_entries(order.id), {.fill_cache = false});
  for (rows->seek(shard_entry_key(order.id, *from)); rows->valid(); rows->next()) {
    Result<raft::Entry> entry = entry_at(order.id, *rows);
    if (!entry) return entry.error();
    if (entries.empty() && entry->index <= snapshot)
      position.first = std::min(position.first, entry->index);
    else if (entry->index != position.last + 1)
      return inconsistent_replica("its log has a gap");
    position.last = entry->index;
    bytes += raft::cost(*entry);
    entries.push_back(std::move(*entry));
    for (; bytes > order.tail_bytes && entries.size() > 1 && position.last <= snapshot;
         entries.pop_front()) {
      bytes -= raft::cost(entries.front());
      replica.retained_bytes += raft::cost(entries.front());
    }
  }
  if (Status read = rows->status(); !read) return read;
  const raft::Index applied = position.applied.index;
  if (applied < snapshot || std::max(applied, replica.raft.hard.commit) > position.last)
    return inconsistent_replica("its rows and its log contradict each other");
  position.memory_first = entries.empty() ? snapshot + 1 : entries.front().index;
  replica.raft.entries.assign(entries.begin(), entries.end());
  replica.raft.applied = applied;
  return {};
}

/// Fills in as much as it can read.
Status load_replica(engine::Db& db, const ReplicaOrder& order, StoredReplica& replica) {
  auto applied = log_record(db, order.id, applied_state_key, decode_applied_state);
  if (!applied) return applied.error();
  replica.position.applied = std::move(*applied);
  const auto header = log_record(db, order.id, replica_header_key, decode_replica_header);
  if (!header) return header.error();
  replica.header = *header;
  const auto hard = log_record(db, order.id, raft::hard_state_key, raft::decode_hard_state);
  if (!hard) return hard.error();
  replica.raft.hard = *hard;
  if (replica.position.applied.index == 0) return {};  // it waits for a snapshot
  auto snapshot = log_record(db, order.id, raft::snapshot_key, raft::decode_snapshot);
  if (!snapshot) return snapshot.error();
  replica.raft.snapshot = std::move(*snapshot);
  return load_entries(db, order, replica);
}

/// Of the slots that a crash may have left, the lowest is complete.
Result<RowSlot> lowest_slot(engine::Db& db, ShardId id) {
  const auto rows = db.scan(shard_rows_table, replica_range(id));
  rows->seek_to_first();
  if (!rows->valid()) {
    const Status read = rows->status();
    return read || is_lost_record(read.error()) ? Result<RowSlot>(0u) : read.error();
  }
  return Reader(rows->key().substr(replica_prefix(id).size())).big32();
}

void discard_log(StoredReplica& replica, const ReplicaOrder& order) {
  const AppliedState& applied = replica.position.applied;
  if (applied.index != 0) {
    replica.header.salvage_term = applied.term;
    replica.header.salvage_index = applied.index;
  }
  const RowSlot slot = applied.slot;
  const raft::GroupId group = std::max<raft::GroupId>(replica.raft.hard.group, order.group);
  replica.raft = {};
  replica.raft.hard.group = group;
  replica.raft.hard.forgot = order.nonce;
  replica.position = {};
  replica.retained_bytes = 0;
  replica.position.applied.slot = slot;
}

/// A new group begins with a snapshot of everything that the log here holds, committed or not.
Status found_group(engine::Db& db, engine::Batch& batch, StoredReplica& replica,
                   const ReplicaOrder& order) {
  DiskPosition& position = replica.position;
  if (position.first + trimmed_entries_max < position.recorded.end) {
    if (Status done = discard_entries(db, order.id, position.recorded.end); !done) return done;
    position.first = position.recorded.end;
  }
  replica.retained_bytes = 0;
  const auto unapplied = std::ranges::find_if(replica.raft.entries, [&](const raft::Entry& entry) {
    return entry.index > position.applied.index;
  });
  raft::Ready ready;
  ready.last = position.last + 1;
  ready.first = ready.last + 1;
  const TurnWrites writes{{unapplied, replica.raft.entries.end()}, &ready};
  Result<DiskPosition> staged = stage_turn(batch, order.id, position, writes);
  if (!staged) return staged.error();
  position = std::move(*staged);
  AppliedState& applied = position.applied;
  applied.index = ready.last;
  applied.term = replica.raft.hard.term + 1;
  applied.configuration = {order.founders, {}, {}};
  applied.control.placement = 0;
  applied.incomplete = false;  // a forced recovery accepts the loss
  replica.raft = {{order.group, applied.term, raft::no_node, applied.index},
                  {applied.index, applied.term, applied.configuration, {}},
                  {},
                  applied.index};
  batch.put(shard_log_table, log_key(order.id, raft::snapshot_key),
            raft::encode_snapshot(replica.raft.snapshot));
  return {};
}

Status commit_durably(engine::Db& db, engine::Batch batch) {
  const auto written = db.commit_sync(std::move(batch), engine::Durability::disk);
  return written ? Status() : Status(written.error());
}

engine::Batch with_records(engine::Batch batch, ShardId id, const StoredReplica& replica) {
  batch.put(shard_log_table, log_key(id, replica_header_key),
            encode_replica_header(replica.header));
  batch.put(shard_log_table, log_key(id, raft::hard_state_key),
            raft::encode_hard_state(replica.raft.hard));
  batch.put(shard_log_table, log_key(id, applied_state_key),
            encode_applied_state(replica.position.applied));
  if (replica.position.recorded.end == 0)
    batch.remove(shard_log_table, log_key(id, retained_log_key));
  return batch;
}

/// Durably prepares the replica for the loss of `lost`. Fails like a lost record if it must be
/// reset instead.
Status confine_loss(engine::Db& db, const ReplicaOrder& order, const LostRange& lost) {
  const ShardId id = order.id;
  if (!is_affected(replica_range(id), lost.keys)) return {};
  auto applied = log_record(db, id, applied_state_key, decode_applied_state);
  if (!applied) return applied.error();
  if (applied->index == 0) return inconsistent_replica("it has no log");
  engine::Batch batch;
  if (lost.table == shard_rows_table) {
    if (!is_affected(slot_range(id, applied->slot), lost.keys)) return {};
    if (applied->configuration.members() == std::vector{order.self})
      return inconsistent_replica("it has lost rows, and has no peer");
    applied->incomplete = true;
    batch.put(shard_log_table, log_key(id, applied_state_key), encode_applied_state(*applied));
    return commit_durably(db, std::move(batch));
  }
  // The rows have the effect of these entries, so the log can be compacted past them.
  const engine::Range spare = entries_before(id, applied->index + 1);
  if (lost.keys.start < spare.start || lost.keys.end.empty() || lost.keys.end > spare.end)
    return inconsistent_replica("it has lost Raft state");
  batch.put(shard_log_table, log_key(id, raft::snapshot_key),
            raft::encode_snapshot({applied->index, applied->term, applied->configuration, {}}));
  if (Status saved = commit_durably(db, std::move(batch)); !saved) return saved;
  return db.drop_range(shard_log_table, {spare.start, lost.keys.end});
}

/// Loads the replica. If it is absent or damaged, the result is one that waits for a snapshot.
Result<StoredReplica> load_or_reset(const ShardDisk& disk, const ReplicaOrder& order) {
  bool damaged = order.damaged;
  if (damaged && order.lost) {
    const Status confined = confine_loss(*disk.db, order, *order.lost);
    if (!confined && !is_lost_record(confined.error())) return confined.error();
    damaged = !confined;
  }
  StoredReplica replica;
  const Status loaded = load_replica(*disk.db, order, replica);
  if (!loaded && !is_lost_record(loaded.error())) return loaded.error();
  if (loaded && !damaged && !order.evicted && replica.header.disk.content == disk.identity.content)
    return replica;
  if (!loaded && replica.position.applied.index == 0) {
    const Result<RowSlot> slot = lowest_slot(*disk.db, order.id);
    if (!slot) return slot.error();
    replica.position.applied.slot = *slot;
  }
  replica.raft.hard.group = 0;  // whether this node founds is for its mark to say
  ReplicaOrder before = order;
  before.group = 0;
  discard_log(replica, before);
  replica.header.disk = disk.identity;
  if (order.evicted) {
    // It moves to an empty slot, which makes all its rows leftovers in one step.
    const std::string empty = slot_prefix(order.id, ++replica.position.applied.slot);
    const engine::Range later{empty, replica_range(order.id).end};
    if (Status done = clear_range(*disk.db, shard_rows_table, later); !done) return done.error();
    replica.header.salvage_term = replica.header.salvage_index = 0;
  }
  const auto commit = order.evicted ? engine::commit_discard_records : commit_durably;
  if (Status saved = commit(*disk.db, with_records({}, order.id, replica)); !saved)
    return saved.error();
  return replica;
}

std::string group_mark_key(ShardId id, Era group) {
  return "founded/" + replica_prefix({group, id.shard});
}

struct ReplicaInstance {
  std::string id{};
  bool stored = false;      ///< False: `id` is new.
  bool marked = false;      ///< `meta` names this copy.
  bool superseded = false;  ///< `meta` names another copy.
};

Result<ReplicaInstance> load_instance(const ShardDisk& disk, const ReplicaOrder& order, Era group) {
  const Result<SharedBytes> row = log_row(*disk.db, order.id, replica_instance_key);
  if (!row && !is_lost_record(row.error())) return row.error();
  ReplicaInstance instance;
  instance.stored = row.has_value();
  if (row)
    instance.id = row->view();
  else
    put_fixed(instance.id, order.nonce);
  const auto mark = disk.meta->get(disk.marks_table, group_mark_key(order.id, group));
  if (!mark) return mark.error();
  // The marks of releases up to 0.5.0 end after their format.
  if (*mark && (*mark)->view().size() > 1) {
    instance.marked = (*mark)->view().substr(1) == instance.id;
    instance.superseded = !instance.marked;
  }
  return instance;
}

Status clear_leftovers(engine::Db& db, ShardId id, const AppliedState& applied) {
  const engine::Range all = replica_range(id), kept = slot_range(id, applied.slot);
  if (Status done = clear_range(db, shard_rows_table, {all.start, kept.start}); !done) return done;
  if (Status done = clear_range(db, shard_rows_table, {kept.end, all.end}); !done) return done;
  return applied.index == 0 ? clear_range(db, shard_log_table, shard_entries(id)) : Status();
}

}  // namespace

Result<StoredReplica> open_replica(const ShardDisk& disk, const ReplicaOrder& order) {
  Result<StoredReplica> replica = load_or_reset(disk, order);
  if (!replica) return replica;
  if (Status cleared = clear_leftovers(*disk.db, order.id, replica->position.applied); !cleared)
    return cleared.error();
  const auto marked = disk.meta->get(disk.marks_table, group_mark_key(order.id, order.group));
  if (!marked) return marked.error();
  const bool founds = std::ranges::binary_search(order.founders, order.self) && !*marked &&
                      order.group > disk.founded_up_to;

  engine::Batch batch;
  raft::HardState& hard = replica->raft.hard;
  const bool new_group = hard.group < order.group;
  const Result<ReplicaInstance> instance =
      load_instance(disk, order, std::max(static_cast<Era>(hard.group), order.group));
  if (!instance) return instance.error();
  const bool distrusted = replica->header.disk != disk.identity || instance->superseded;
  // Several founders must begin alike. Rows of a group that the metadata has lost are only salvage.
  const bool has_history = replica->position.last > 1 || replica->header.salvage_index > 1;
  if (new_group && founds && (order.founders.size() == 1 || !has_history)) {
    if (Status founded = found_group(*disk.db, batch, *replica, order); !founded)
      return founded.error();
  } else if (new_group) {
    discard_log(*replica, order);
  } else if (distrusted) {
    hard.forgot = order.nonce;
    if (hard.vote == raft::no_node) hard.vote = order.self;  // it may have voted in this term
  }
  const bool needs_mark = founds || (hard.forgot != 0 && !instance->marked);
  if (new_group || distrusted || (needs_mark && !instance->stored)) {
    batch.put(shard_log_table, log_key(order.id, replica_instance_key), instance->id);
    replica->header.disk = disk.identity;
    replica->header.epoch = std::max(replica->header.epoch, order.epoch);
    Status saved = commit_durably(*disk.db, with_records(std::move(batch), order.id, *replica));
    if (saved) saved = clear_leftovers(*disk.db, order.id, replica->position.applied);
    if (!saved) return saved.error();
  }
  if (founds) {
    if (Status saved = mark_instance(disk, order.id, order.group, instance->id); !saved)
      return saved.error();
  }
  if (hard.forgot != 0 && !instance->marked) replica->unmarked_instance = instance->id;
  return replica;
}

Status mark_instance(const ShardDisk& disk, ShardId id, Era group, std::string_view instance) {
  const std::string mark = std::string("\1").append(instance);
  engine::Batch batch;
  batch.put(disk.marks_table, group_mark_key(id, group), mark);
  return commit_durably(*disk.meta, std::move(batch));
}

Result<std::set<ShardId>> stored_replicas(engine::Db& db, engine::TableId table) {
  std::set<ShardId> ids;
  const auto rows = db.scan(table, {});
  for (rows->seek_to_first(); rows->valid();) {
    const std::optional<ShardId> id = replica_of_key(rows->key());
    if (!id) return inconsistent_replica("a key belongs to no shard");
    ids.insert(*id);
    rows->seek(replica_range(*id).end);
  }
  if (Status read = rows->status(); !read) return read.error();
  return ids;
}

Result<bool> delete_replica(engine::Db& db, ShardId id, Epoch epoch) {
  const auto header = log_record(db, id, replica_header_key, decode_replica_header);
  const auto applied = log_record(db, id, applied_state_key, decode_applied_state);
  if (!header && !is_lost_record(header.error())) return header.error();
  if (!applied && !is_lost_record(applied.error())) return applied.error();
  if ((header && header->epoch > epoch) || (applied && applied->control.placement > epoch))
    return false;
  // The log goes first: rows without it are garbage, but a log without its rows looks intact.
  Status done = clear_range(db, shard_log_table, replica_range(id));
  if (!done && done.error().code == ErrorCode::no_space) {
    // Only the rows can make room. Without these records, the log no longer looks intact.
    engine::Batch batch;
    batch.remove(shard_log_table, log_key(id, replica_header_key));
    batch.remove(shard_log_table, log_key(id, applied_state_key));
    done = engine::commit_discard_records(db, std::move(batch));
  }
  for (const engine::TableId table : {shard_rows_table, shard_log_table})
    if (done) done = clear_range(db, table, replica_range(id));
  if (!done) return done.error();
  return true;
}

Status clear_range(engine::Db& db, engine::TableId table, const engine::Range& range) {
  {
    const auto rows = db.scan(table, range, {.fill_cache = false});
    rows->seek_to_first();
    if (!rows->valid() && rows->status()) return {};
  }
  return engine::discard_range(db, table, range);
}

Result<std::vector<raft::Entry>> read_log(engine::Db& db, ShardId id, raft::Index from,
                                          raft::Index to, std::size_t bytes_max) {
  std::vector<raft::Entry> entries;
  std::size_t bytes = 0;
  const auto rows =
      db.scan(shard_log_table, {shard_entry_key(id, from), shard_entry_key(id, to + 1)},
              {.fill_cache = false});
  for (rows->seek_to_first(); rows->valid() && bytes < bytes_max; rows->next()) {
    Result<raft::Entry> entry = entry_at(id, *rows);
    if (!entry) return entry.error();
    if (entry->index != from + entries.size()) break;
    bytes += raft::cost(*entry);
    entries.push_back(std::move(*entry));
  }
  if (Status read = rows->status(); !read) return read.error();
  if (entries.empty()) return inconsistent_replica("its log has a gap");
  return entries;
}

Status discard_entries(engine::Db& db, ShardId id, raft::Index end) {
  return clear_range(db, shard_log_table, entries_before(id, end));
}

}  // namespace ouro::strong
