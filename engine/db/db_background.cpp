// Flush, and how what it and compaction have written becomes the database's next version.
#include "base/check.hpp"
#include "engine/common/file_names.hpp"
#include "engine/compaction/flush.hpp"
#include "engine/db/db_impl.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::engine {

void DbImpl::note_background_error(const Status& status) {
  const std::lock_guard lock(failure_mutex_);
  background_error_ = status ? std::string() : to_string(status.error());
}

void DbImpl::schedule_flush() {
  if (failed() || waiting_memtables_.load() == 0) return;
  if (!flush_scheduled_.exchange(true)) post(lanes_.flush, &DbImpl::flush_job);
}

void DbImpl::flush_job() {
  flush_scheduled_.store(false);
  const Status flushed = flush_one();
  note_background_error(flushed);
  // After an error the next refused commit tries again; trying at once would only spin.
  if (!flushed) return;
  schedule_flush();
  schedule_compaction();
}

// Oldest first, so that the tables are a prefix of all writes at any time.
Status DbImpl::flush_one() {
  const std::lock_guard lock(flush_mutex_);
  if (failed()) return closed();
  const auto present = state();
  if (present->waiting.empty()) return {};
  const std::shared_ptr<Generation> oldest = present->waiting.back();
  VersionEdit edit;
  Status flushed = write_tables(store_, *oldest->memtable, snapshots_->retention(visible_), edit);
  // What is in memory is wrong and would be served; the log, which has it right, must stay.
  if (!flushed && flushed.error().code == ErrorCode::corruption) return fail(flushed.error());
  if (flushed) flushed = install(edit, oldest.get());
  if (!flushed) return flushed;
  flushes_.add();
  remove_logs(*oldest);
  return {};
}

void DbImpl::remove_logs(const Generation& generation) {
  for (const std::uint64_t number : generation.logs)
    static_cast<void>(files_.remove(log_path(options_.directory, number)));
}

Status DbImpl::flush_all() {
  {
    const std::lock_guard lock(write_mutex_);
    if (blocked()) return closed();
    if (state()->active->memtable->entries() > 0)
      if (Status switched = switch_memtable_locked(); !switched) return switched;
  }
  while (!state()->waiting.empty())
    if (Status flushed = flush_one(); !flushed) return flushed;
  return {};
}

Status DbImpl::flush_sync() {
  Status flushed = flush_all();
  if (flushed) schedule_compaction();
  return flushed;
}

Status DbImpl::renew_logs() {
  std::uint64_t first_new = 0;
  {
    const std::lock_guard lock(write_mutex_);
    if (blocked()) return closed();
    if (Status switched = switch_memtable_locked(); !switched) return switched;
    first_new = log_->header().number;
  }
  while (oldest_log() < first_new)
    if (Status flushed = flush_one(); !flushed) return flushed;
  schedule_compaction();
  const std::lock_guard lock(manifest_mutex_);
  return failed() ? Status(closed()) : renew_manifest_locked();
}

// Makes an edit durable, then visible. `flushed` is the memtable that its files replace.
Status DbImpl::install(const VersionEdit& edit, const Generation* flushed) {
  const std::lock_guard lock(manifest_mutex_);
  const auto give_up = [&](const Error& error) -> Status {
    remove_tables(store_, edit);
    return error;
  };
  if (failed()) return give_up(closed());
  if (!edit.added.empty())
    if (Status synced = files_.sync_directory(options_.directory); !synced)
      return give_up(synced.error());
  const auto added = open_tables(store_, edit);
  const auto before = state();
  if (!added) {
    // A file that only changes its level is opened again, and may have rotted since.
    for (const FileMeta& meta : edit.added)
      if (const TableFile moved = before->version->find(meta.number);
          moved && indicates_damage(added.error()))
        moved->mark_damaged();
    return give_up(added.error());
  }
  auto version = before->version->apply(edit, *added);
  if (!version) return give_up(version.error());

  ManifestEdit step;
  step.files = edit;
  step.next_file_number = next_file_number_.load();
  if (flushed != nullptr) {
    const bool is_last = before->waiting.size() == 1;
    check(!before->waiting.empty() && before->waiting.back().get() == flushed);
    step.log_number = is_last ? before->active->first_log : before->waiting.end()[-2]->first_log;
    step.last_sequence = flushed->memtable->last_sequence();
  }
  if (Status logged = log_edit_locked(step); !logged) return logged;
  publish_version(std::move(*version), flushed);
  // Only now: until the edit was durable a crash would have brought these files back.
  for (const std::uint64_t number : edit.removed) {
    const bool moved = std::any_of(edit.added.begin(), edit.added.end(),
                                   [&](const FileMeta& file) { return file.number == number; });
    if (moved) continue;
    if (const TableFile file = before->version->find(number)) file->mark_obsolete();
  }
  return rotate_manifest_locked();
}

Status DbImpl::log_edit_locked(const ManifestEdit& edit) {
  ManifestState next = manifest_state_;
  if (Status applied = next.apply(edit); !applied) return fail(applied.error());
  // Whether the edit is on disk is not known after an error, so neither its files nor those it
  // removes may be touched until the manifest has been replaced.
  if (Status appended = manifest_->append(edit); !appended) {
    doubtful_edit_ = edit.files;
    return suspend(manifest_broken_, appended.error()) ? appended : Status(fail(appended.error()));
  }
  manifest_state_ = std::move(next);
  return {};
}

void DbImpl::publish_version(std::shared_ptr<const Version> version, const Generation* flushed) {
  update_state([&](ReadState& next) {
    next.version = std::move(version);
    if (flushed != nullptr) next.waiting.pop_back();
  });
}

Status DbImpl::rotate_manifest_locked() {
  const std::uint64_t limit =
      std::max<std::uint64_t>(options_.manifest_bytes, 2 * manifest_->first_size());
  if (manifest_->size() <= limit) return {};
  Status renewed = renew_manifest_locked();
  if (renewed || next_manifest_) return renewed;  // set if CURRENT may name either one
  // The old one goes on; the next edit tries again.
  note_background_error(renewed);
  return {};
}

Status DbImpl::renew_manifest_locked() {
  const std::uint64_t number = new_number();
  manifest_state_.next_file_number = next_file_number_.load();
  auto manifest = Manifest::create(files_, options_.directory, number, manifest_state_);
  if (!manifest) {
    static_cast<void>(files_.remove(manifest_path(options_.directory, number)));
    return manifest.error();
  }
  if (Status current = (*manifest)->make_current(files_, options_.directory); !current) {
    next_manifest_ = std::move(*manifest);
    return suspend(manifest_broken_, current.error()) ? current : Status(fail(current.error()));
  }
  const std::uint64_t old = manifest_->number();
  manifest_ = std::move(*manifest);
  static_cast<void>(files_.remove(manifest_path(options_.directory, old)));
  return {};
}

}  // namespace ouro::engine
