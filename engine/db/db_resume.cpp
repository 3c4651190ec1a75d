// Suspending writes after a transient error, and resuming them.
//
// After a failed append or sync nothing is known about the tail of that file. The memtables and the
// manifest state in memory hold exactly what was acknowledged, so recovery writes them to new files
// and abandons the old ones, as RocksDB's DB::Resume() does.
#include "engine/common/file_names.hpp"
#include "engine/compaction/flush.hpp"
#include "engine/db/db_impl.hpp"

#include <string>
#include <utility>

namespace ouro::engine {

Maintenance& maintenance(Db& db) { return dynamic_cast<DbImpl&>(db); }
const Maintenance& maintenance(const Db& db) { return dynamic_cast<const DbImpl&>(db); }

void DbImpl::manage(MaintenancePolicy policy) {
  policy_ = std::move(policy);
  managed_.store(true);
}

Health DbImpl::health() const {
  Health health;
  if (blocked()) {
    health.writes = failed_.load() ? WriteState::failed : WriteState::suspended;
    const std::lock_guard lock(failure_mutex_);
    health.cause = failure_;
  } else if (disk_full_.load()) {
    health.writes = WriteState::disk_full;
    health.cause = disk_full_error();
  }
  const auto version = state()->version;
  for (const TableFile& file : version->files())
    if (file->is_damaged()) health.damaged.push_back({file->meta().number, file->path()});
  health.suspensions = suspensions_.value();
  health.reclaimed_bytes = reclaimed_bytes_.value();
  health.quarantined_files = quarantined_files_.value();
  return health;
}

bool DbImpl::suspend(std::atomic<bool>& broken, const Error& cause) {
  const std::lock_guard lock(failure_mutex_);
  if (!managed_.load() || !may_resume_ || failed_.load() || !is_transient(cause)) return false;
  if (!blocked()) suspensions_.add();
  failure_ = cause;
  broken.store(true);
  return true;
}

void DbImpl::stop_resuming() {
  {
    const std::lock_guard lock(failure_mutex_);
    may_resume_ = false;
    if (!blocked()) return;
    failed_.store(true);
  }
  schedule_commit();  // fails the commits that were waiting
}

Status DbImpl::resume() {
  if (failed_.load()) return closed();
  look_for_space();
  const bool suspended = blocked();
  Status resumed = manifest_broken_.load() ? replace_manifest() : Status();
  if (resumed && log_broken_.load()) resumed = replace_log();
  if (!resumed) {
    if (!is_transient(resumed.error())) fail(resumed.error());
    return resumed;
  }
  if (suspended) {
    remove_abandoned_files();
    look_for_space();
    schedule_commit();
  }
  if (flush_may_fit()) schedule_flush();
  if (suspended || compaction_resting_.load()) schedule_compaction();
  return {};
}

// A flush that cannot fit would only fill the disk again each time it is retried. Compression may
// shrink the memtable, hence the half.
bool DbImpl::flush_may_fit() {
  const auto present = state();
  if (present->waiting.empty()) return true;
  const auto room = files_.free_space(options_.directory);
  return !room || *room >= present->waiting.back()->memtable->bytes() / 2;
}

Status DbImpl::replace_manifest() {
  const std::lock_guard lock(manifest_mutex_);
  if (!manifest_broken_.load()) return {};
  if (!next_manifest_) {
    const std::uint64_t number = new_number();
    manifest_state_.next_file_number = next_file_number_.load();
    auto manifest = Manifest::create(files_, options_.directory, number, manifest_state_);
    if (!manifest) {
      static_cast<void>(files_.remove(manifest_path(options_.directory, number)));
      return manifest.error();
    }
    next_manifest_ = std::move(*manifest);
  }
  // After an error CURRENT may name either manifest, so both stay until this succeeds.
  if (Status current = next_manifest_->make_current(files_, options_.directory); !current)
    return current;
  const std::uint64_t old = manifest_->number();
  manifest_ = std::move(next_manifest_);
  static_cast<void>(files_.remove(manifest_path(options_.directory, old)));
  remove_tables(store_, std::exchange(doubtful_edit_, {}));
  manifest_broken_.store(false);
  return {};
}

// The new segment starts a new chain. Recovery ignores it while it is empty, and it stays empty
// until the flush of the last memtable has made it the first segment in the manifest.
Status DbImpl::replace_log() {
  const std::lock_guard lock(write_mutex_);
  if (!log_broken_.load()) return {};
  if (!log_replaced_) {
    if (Status begun = begin_log(written_ + 1); !begun) return begun;
    unsynced_logs_.clear();
    begin_generation_locked();
    log_replaced_ = true;
  }
  while (!state()->waiting.empty()) {
    if (!flush_may_fit()) return closed();
    if (Status flushed = flush_one(); !flushed) return flushed;
  }
  log_replaced_ = false;
  log_broken_.store(false);
  return {};
}

// Segments whose creation failed, or whose removal was skipped because of the error.
void DbImpl::remove_abandoned_files() {
  const std::uint64_t first_needed = oldest_log();
  const auto names = files_.list(options_.directory);
  if (!names) return;  // the next open removes them
  for (const std::string& name : *names) {
    const auto file = parse_file_name(name);
    if (file && file->kind == FileKind::log && file->number < first_needed)
      static_cast<void>(files_.remove(options_.directory + "/" + name));
  }
}

}  // namespace ouro::engine
