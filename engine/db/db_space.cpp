// Disk space: the reserve, admission while the disk is full, and reclaiming garbage.
#include "engine/compaction/garbage.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/wal/wal_batch.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ouro::engine {
namespace {

/// Deletes leave this fraction of the reserve to the metadata database and to flushes.
constexpr std::uint64_t reserve_floor_divisor = 4;
/// The log is extended by at most this fraction of a memtable at a time.
constexpr std::uint64_t preallocation_divisor = 8;

}  // namespace

Reserve reserve_of(const Db& db) {
  const auto* const impl = dynamic_cast<const DbImpl*>(&db);
  return impl != nullptr ? impl->reserve() : Reserve();
}

Status commit_from_reserve(Db& db, Batch batch, Durability durability, CommitDone done) {
  auto* const impl = dynamic_cast<DbImpl*>(&db);
  if (impl == nullptr) return db.commit(std::move(batch), durability, std::move(done));
  Status queued =
      impl->enqueue(std::move(batch), durability, std::move(done), DbImpl::ReserveAccess::all);
  if (queued) impl->start_commits();
  return queued;
}

Reserve DbImpl::reserve() const {
  return {reserve_bytes(), disk_full_.load(std::memory_order_relaxed)};
}

// Preallocated space is no longer free. Taken from the reserve, it would leave no room for the
// flush that lets the log be deleted.
std::uint64_t DbImpl::log_preallocation_max() const {
  if (disk_full_.load(std::memory_order_relaxed)) return 0;
  return options_.memtable_bytes / preallocation_divisor;
}

// Room for one flush and for rewriting any one table file. Merged runs of level 0 may be large.
std::uint64_t DbImpl::reserve_bytes() const {
  const std::uint64_t file = managed_.load() ? largest_file_.load() : 0;
  return options_.memtable_bytes + std::max<std::uint64_t>(options_.memtable_bytes, file);
}

void DbImpl::look_for_space() {
  const auto room = files_.free_space(options_.directory);
  if (!room) return;
  const std::uint64_t usable = *room - std::min<std::uint64_t>(*room, queue_.bytes());
  const std::uint64_t reserve = reserve_bytes();
  constexpr std::uint64_t most = std::numeric_limits<std::int64_t>::max();
  usable_bytes_.store(usable, std::memory_order_relaxed);
  headroom_.store(static_cast<std::int64_t>(std::min(usable - std::min(usable, reserve), most)),
                  std::memory_order_relaxed);
  disk_full_.store(usable < reserve, std::memory_order_relaxed);
}

Error DbImpl::disk_full_error() const {
  return {ErrorCode::no_space, "the disk of " + options_.directory + " is full: less than " +
                                   std::to_string(reserve_bytes()) + " bytes are free"};
}

// Free space is measured again once the admitted batches have used up what was last seen, so a
// burst cannot overrun the reserve from the commit queue.
Status DbImpl::check_space(const Batch& batch, ReserveAccess access) {
  const auto size = static_cast<std::int64_t>(batch.size());
  if (headroom_.fetch_sub(size, std::memory_order_relaxed) <= size) look_for_space();
  if (!disk_full_.load(std::memory_order_relaxed) || may_use_reserve(batch, access)) return {};
  Error full = disk_full_error();
  full.message += "; nothing was written, and writes resume when space is freed";
  return full;
}

bool DbImpl::may_use_reserve(const Batch& batch, ReserveAccess access) const {
  if (!managed_.load()) return false;
  if (usable_bytes_.load() < reserve_bytes() / reserve_floor_divisor + batch.size()) return false;
  if (access == ReserveAccess::all) return true;
  std::string encoded;
  batch.encode(encoded, disk_ids_);
  LogFrame frame;
  frame.type = FrameType::batch;
  frame.first_sequence = 1;
  frame.count = static_cast<std::uint32_t>(batch.count());
  frame.payload = encoded;
  ChangeReader changes(frame, options_.tables.size());
  for (LoggedChange change; changes.next(change);) {
    if (change.kind == EntryKind::remove) continue;
    if (!policy_.may_use_reserve || !policy_.may_use_reserve(caller_id(change.table), change.value))
      return false;
  }
  return true;
}

TableId DbImpl::caller_id(TableId on_disk) const {
  return static_cast<TableId>(std::ranges::find(disk_ids_, on_disk) - disk_ids_.begin());
}

std::vector<std::uint64_t> DbImpl::table_files() const {
  const auto version = state()->version;
  const std::vector<TableFile> files = version->files();
  std::vector<std::uint64_t> numbers;
  numbers.reserve(files.size());
  for (auto file = files.rbegin(); file != files.rend(); ++file)
    numbers.push_back((*file)->meta().number);
  return numbers;
}

bool DbImpl::take_scan_cleanup_request() {
  if (!scan_waste_.cleanup_wanted.exchange(false)) return false;
  scan_waste_.in_memtables.store(0);
  return true;
}

Result<Reclaimed> DbImpl::reclaim(std::uint64_t number, const ReclaimOptions& options) {
  Reclaimed outcome;
  bool worthwhile = false, worthwhile_after_flush = false;
  {
    const auto present = state();
    const TableFile file = present->version->find(number);
    if (!file || file->is_damaged()) return outcome;
    worthwhile =
        file->slows_scans() || (options.garbage_permille == 0 && options.garbage_bytes == 0);
    if (!worthwhile) {
      const GarbageSampler sampler(*present, options_.tables[file->meta().table],
                                   snapshots_->retention(visible_).oldest());
      const auto garbage = sampler.estimate(*file, options.seed);
      if (!garbage) return garbage.error();
      const auto size = static_cast<double>(file->meta().size);
      const double limit = std::max(options.garbage_permille / 1000.0,
                                    static_cast<double>(options.garbage_bytes) / size);
      outcome.sampling_cost = garbage->cost;
      worthwhile = garbage->share >= limit;
      worthwhile_after_flush = garbage->share_after_flush >= limit;
    }
  }
  if (!worthwhile && !worthwhile_after_flush) return outcome;
  // Only entries in table files may justify dropping older ones: a memtable can still be lost.
  if (!worthwhile)
    if (const auto flushed = flush_present(); !flushed) return flushed.error();
  const auto freed = rewrite_without_garbage(number);
  if (!freed) return freed.error();
  outcome.freed_bytes = *freed;
  reclaimed_bytes_.add(*freed);
  return outcome;
}

Result<std::uint64_t> DbImpl::rewrite_without_garbage(std::uint64_t number) {
  std::unique_lock lock(compaction_mutex_);
  const CompactionHold hold(*this);
  if (Status ended = end_compaction(lock); !ended) return ended.error();
  const auto version = state()->version;
  const TableFile file = version->find(number);
  if (!file) return std::uint64_t{0};
  CompactionPlan plan;
  plan.table = file->meta().table;
  plan.level = plan.output_level = file->meta().level;
  plan.inputs = {number};
  plan.may_move = false;
  plan.in_place = true;
  begin_locked(version, std::move(plan));
  const std::shared_ptr<RunningCompaction> running = compaction_;
  if (Status done = finish_running_compaction(lock); !done) return done.error();
  return file->meta().size - std::min(file->meta().size, running->bytes_written);
}

}  // namespace ouro::engine
