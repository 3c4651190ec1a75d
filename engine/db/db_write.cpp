// The way of a write: queue, log, sync, memtable, visible, answered.
#include "base/check.hpp"
#include "engine/common/file_names.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/wal/wal_batch.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::engine {
namespace {

void answer(std::vector<Commit>& group, const Status& outcome) {
  for (Commit& commit : group) {
    if (!commit.done) continue;
    if (outcome)
      commit.done(commit.sequence);
    else
      commit.done(outcome.error());
  }
}

Error indeterminate(const Error& error) {
  return {error.code == ErrorCode::no_space ? error.code : ErrorCode::io,
          "the log could not be written (" + to_string(error) + "); the write may be seen again"};
}

}  // namespace

Status DbImpl::admit(const Batch& batch, ReserveAccess access) {
  if (Status valid = batch.check(disk_ids_.size()); !valid) return valid;
  if (blocked()) return closed();
  if (Status room = check_space(batch, access); !room) return room;
  const bool memtables_full =
      waiting_memtables_.load(std::memory_order_relaxed) >= options_.memtables_max;
  // On a full disk only deletes get this far, and level 0 may need their space to be merged.
  const bool level0_full =
      !disk_full_.load(std::memory_order_relaxed) &&
      level0_runs_.load(std::memory_order_relaxed) >= options_.level0_runs_stop;
  if (!memtables_full && !level0_full) return {};
  // If the work that makes room failed (a full disk), this is what tries it again.
  schedule_flush();
  schedule_compaction();
  return Error{ErrorCode::busy, "the database in " + options_.directory +
                                    " is overloaded: limit reached for " + pressure().reason +
                                    "; try again later"};
}

Status DbImpl::commit(Batch batch, Durability durability, CommitDone done) {
  Status queued = enqueue(std::move(batch), durability, std::move(done));
  if (queued) schedule_commit();
  return queued;
}

Status DbImpl::enqueue(Batch batch, Durability durability, CommitDone done) {
  return enqueue(std::move(batch), durability, std::move(done), ReserveAccess::by_policy);
}

Status DbImpl::enqueue(Batch batch, Durability durability, CommitDone done, ReserveAccess access) {
  if (Status admitted = admit(batch, access); !admitted) return admitted;
  Commit commit;
  commit.batch = std::move(batch);
  commit.durability = durability;
  commit.done = std::move(done);
  if (!queue_.push(commit))
    return Error{ErrorCode::busy,
                 "the commit queue of " + options_.directory + " is full; try again later"};
  return {};
}

void DbImpl::schedule_commit() {
  if (!commit_scheduled_.exchange(true)) post(lanes_.commit, &DbImpl::commit_job);
}

void DbImpl::commit_job() {
  commit_scheduled_.store(false);
  std::vector<Written> written;
  bool suspended = false;
  {
    const std::lock_guard lock(write_mutex_);
    written.swap(undelivered_);
    suspended = !write_next_locked(written);
  }
  for (Written& each : written) answer(each.group, each.outcome);
  if (suspended) return;  // resume() or fail() schedules the next job
  if (!queue_.empty()) return schedule_commit();
  const std::lock_guard lock(write_mutex_);
  tell_synced_locked();
}

// Writes the next group, if any, and adds it to `written`. False if it has to wait for resume().
bool DbImpl::write_next_locked(std::vector<Written>& written) {
  const bool retry = !held_.empty();
  std::vector<Commit> group =
      retry ? std::exchange(held_, {}) : queue_.take(options_.commit_group_bytes);
  if (group.empty()) return true;
  Status outcome = write_locked(group);
  if (!outcome && !failed_.load() && policy_.keep_queued_commits) {
    held_ = std::move(group);
    return false;
  }
  // The first attempt may have reached the abandoned log.
  if (!outcome && retry) outcome = indeterminate(outcome.error());
  written.push_back({std::move(group), std::move(outcome)});
  return true;
}

Result<Sequence> DbImpl::commit_sync(Batch batch, Durability durability) {
  if (Status valid = batch.check(disk_ids_.size()); !valid) return valid.error();
  Commit own;
  own.batch = std::move(batch);
  own.durability = durability;
  if (Status room = check_space(own.batch, ReserveAccess::by_policy); !room) return room.error();
  const std::lock_guard lock(write_mutex_);
  // Whoever may wait makes room instead of being refused.
  while (!failed() && waiting_memtables_.load() >= options_.memtables_max)
    if (Status flushed = flush_one(); !flushed) return flushed.error();
  while (!held_.empty() || !queue_.empty()) {
    // The callbacks of others belong on the commit lane, in their order.
    if (!write_next_locked(undelivered_)) return closed();
    schedule_commit();
  }
  if (Status written = write_locked(std::span(&own, 1)); !written) return written.error();
  tell_synced_locked();
  return own.sequence;
}

Status DbImpl::write_locked(std::span<Commit> group) {
  if (blocked()) return closed();
  LogFrame changes;
  changes.type = FrameType::batch;
  changes.first_sequence = written_ + 1;
  changes.count = encode_locked(group);
  const bool sync = std::any_of(group.begin(), group.end(), [](const Commit& commit) {
    return commit.durability == Durability::disk;
  });
  changes.payload = std::string_view(frame_).substr(frame_head_max);
  prefetch_locked(changes);
  if (Status logged = log_locked(changes, sync); !logged) return logged;
  apply_locked(changes);
  written_ += changes.count;
  visible_.store(written_, std::memory_order_release);
  commits_.add(group.size());
  commit_groups_.add();
  if (active_->memtable->bytes() >= options_.memtable_bytes &&
      waiting_memtables_.load(std::memory_order_relaxed) < options_.memtables_max) {
    // Without room for a new segment the memtable grows on; what was written stands either way.
    if (Status switched = switch_memtable_locked(); !switched) {
      note_background_error(switched);
      if (active_->memtable->bytes() >= 2 * options_.memtable_bytes)
        suspend(log_broken_, switched.error());
    }
  }
  return {};
}

// Nothing is known about the tail of the log now, and it is never written again.
Error DbImpl::log_failed(const Error& cause) {
  return suspend(log_broken_, cause) ? cause : fail(indeterminate(cause));
}

std::uint32_t DbImpl::encode_locked(std::span<Commit> group) {
  std::size_t bytes = frame_head_max;
  for (const Commit& commit : group) bytes += commit.batch.size();
  if (frame_.capacity() > 4 * std::max(options_.commit_group_bytes, bytes)) frame_ = {};
  frame_.reserve(bytes);
  begin_frame(frame_);
  std::size_t count = 0;
  for (Commit& commit : group) {
    commit.batch.encode(frame_, disk_ids_);
    count += commit.batch.count();
    commit.sequence = written_ + count;
  }
  return static_cast<std::uint32_t>(count);
}

Status DbImpl::log_locked(const LogFrame& changes, bool sync) {
  if (changes.count > 0)
    if (Status appended = append_locked(changes, sync); !appended) return appended;
  const bool durable = unsynced_logs_.empty() && log_->is_durable();
  return sync && !durable ? sync_log_locked() : Status{};
}

// Packing a small group takes about half as long as writing it. That is nothing beside a sync, and
// it is worth its time when the disk is busy with merging.
bool DbImpl::packing_pays(bool sync) const {
  return sync || 3 * level0_runs_.load(std::memory_order_relaxed) > options_.level0_runs_max;
}

Status DbImpl::append_locked(const LogFrame& changes, bool sync) {
  const bool full = log_->end() + frame_.size() > options_.wal_segment_bytes;
  if (full && log_->end() > log_header_size) {
    // Without room for a new segment the old one goes on.
    const Status rotated = rotate_log_locked();
    if (blocked()) return rotated ? Status(closed()) : rotated;
  }
  const std::uint64_t begin = log_->end();
  FramePacker* const packer = packing_pays(sync) ? packer_.get() : nullptr;
  log_->limit_preallocation(log_preallocation_max());
  if (Status appended = log_->append(frame_, changes, packer); !appended)
    return log_failed(appended.error());
  log_bytes_.add(log_->end() - begin);
  unchecked_bytes_ += log_->end() - begin;
  if (unchecked_bytes_ >= options_.memtable_bytes / 8) {
    unchecked_bytes_ = 0;
    look_for_space();
  }
  return {};
}

// Oldest first: what is durable must be a prefix of what was written.
Status DbImpl::sync_log_locked() {
  const std::uint64_t first_needed = oldest_log();
  for (const auto& log : unsynced_logs_) {
    if (log->header().number < first_needed) continue;  // its changes are in tables
    log_syncs_.add();
    if (Status synced = log->sync(); !synced) return log_failed(synced.error());
  }
  unsynced_logs_.clear();
  log_syncs_.add();
  const Status synced = log_->sync();
  return synced ? synced : Status(log_failed(synced.error()));
}

std::uint64_t DbImpl::oldest_log() const {
  const auto present = state_.read();
  return present->waiting.empty() ? present->active->first_log : present->waiting.back()->first_log;
}

// The places in the memtable come out of memory while the log is written.
void DbImpl::prefetch_locked(const LogFrame& changes) {
  constexpr int most = 16;
  const Memtable& memtable = *active_->memtable;
  ChangeReader reader(changes, options_.tables.size());
  LoggedChange change;
  for (int i = 0; i < most && reader.next(change); ++i)
    memtable.prefetch_keys(change.table, key_prefix(change.key));
}

void DbImpl::apply_locked(const LogFrame& changes) {
  Memtable& memtable = *active_->memtable;
  ChangeReader reader(changes, options_.tables.size());
  for (LoggedChange change; reader.next(change);)
    memtable.add({change.table, change.key, change.sequence, change.kind}, change.value);
  check(reader.finished());
}

// The old segment need not be durable yet: whoever asks for that later syncs it first, and the new
// segment's header tells recovery that a torn end of the old one is no damage.
Status DbImpl::rotate_log_locked() {
  LogHeader header;
  header.number = new_number();
  header.identity = identity_;
  header.previous = log_->header().number;
  header.previous_end = log_->end();
  header.previous_synced = unsynced_logs_.empty() && log_->synced() == log_->end();
  header.first_sequence = written_ + 1;
  const std::string path = log_path(options_.directory, header.number);
  auto log = LogWriter::create(files_, path, header);
  if (!log) return abandon_log_locked(path, log.error());
  if (log_->synced() < log_->end()) unsynced_logs_.push_back(std::move(log_));
  const std::uint64_t first_needed = oldest_log();
  std::erase_if(unsynced_logs_, [&](const std::unique_ptr<LogWriter>& old) {
    return old->header().number < first_needed;
  });
  log_ = std::move(*log);
  active_->logs.push_back(header.number);
  return {};
}

// A new segment that could not be made may be on disk all the same, and would then end its
// predecessor too early. Unless it is certainly gone the database must stop.
Status DbImpl::abandon_log_locked(const std::string& path, const Error& error) {
  if (!is_transient(error)) return log_failed(error);
  const Status removed = files_.remove(path);
  // It was never created. Syncing the directory would need a file descriptor as well.
  if (!removed && removed.error().code == ErrorCode::not_found) return error;
  if (!removed || !files_.sync_directory(options_.directory)) return log_failed(error);
  return error;
}

Status DbImpl::switch_memtable_locked() {
  if (Status rotated = rotate_log_locked(); !rotated) return rotated;
  // The segment that was just begun belongs to the next memtable only.
  active_->logs.pop_back();
  begin_generation_locked();
  schedule_flush();
  return {};
}

void DbImpl::begin_generation_locked() {
  auto fresh = std::make_shared<Generation>(new_memtable(), log_->header().number);
  active_ = fresh;
  update_state([&](ReadState& next) {
    next.waiting.insert(next.waiting.begin(), std::move(next.active));
    next.active = std::move(fresh);
  });
}

// While groups follow each other each tells what was durable before it. The last one has nobody to
// do so, and rot of it would be taken for a torn tail.
void DbImpl::tell_synced_locked() {
  if (failed_.load() || log_broken_.load()) return;
  if (Status told = log_->tell_synced(); !told && !suspend(log_broken_, told.error()))
    fail(told.error());
}

// Makes memory and os writes durable.
void DbImpl::close_log() {
  const std::lock_guard lock(write_mutex_);
  const auto unusable = [this] { return failed_.load() || log_broken_.load(); };
  if (!log_ || unusable()) return;
  const bool durable = unsynced_logs_.empty() && log_->is_durable();
  if (!durable && !sync_log_locked()) return;
  tell_synced_locked();
  if (!unusable() && log_->synced() < log_->end()) static_cast<void>(log_->sync());
}

}  // namespace ouro::engine
