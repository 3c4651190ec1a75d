#include "engine/db/disk_space.hpp"

#include "engine/wal/wal_batch.hpp"

#include <algorithm>
#include <limits>
#include <string>

namespace ouro::engine {
namespace {

/// Deletes leave this fraction of a memtable to the metadata database and to flushes. That is a
/// quarter of the smallest reserve. If it grew with the files, a merge could shut deletes out.
constexpr std::uint64_t reserve_floor_divisor = 2;
/// What even the records of a discard leave free, for the manifest.
constexpr std::uint64_t manifest_room = 64 << 10;
/// The log is extended by at most this fraction of a memtable at a time.
constexpr std::uint64_t preallocation_divisor = 8;

}  // namespace

// Preallocated space is no longer free. Taken from the reserve, it would leave no room for the
// flush that lets the log be deleted.
std::uint64_t DiskSpace::log_preallocation_max() const {
  if (full()) return 0;
  return config_.options.memtable_bytes / preallocation_divisor;
}

// Room for one flush and for rewriting any one table file. Merged runs of level 0 may be large.
std::uint64_t DiskSpace::reserve_bytes() const {
  const std::uint64_t file = config_.managed.load() ? state_.largest_file() : 0;
  return config_.options.memtable_bytes +
         std::max<std::uint64_t>(config_.options.memtable_bytes, file);
}

std::uint64_t DiskSpace::headroom() const {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(headroom_.load(), 0));
}

void DiskSpace::measure() {
  const auto room = config_.files.free_space(config_.options.directory);
  if (!room) return;
  const std::uint64_t usable = *room - std::min<std::uint64_t>(*room, queue_.bytes());
  const std::uint64_t reserve = reserve_bytes();
  constexpr std::uint64_t most = std::numeric_limits<std::int64_t>::max();
  usable_bytes_.store(usable, std::memory_order_relaxed);
  headroom_.store(static_cast<std::int64_t>(std::min(usable - std::min(usable, reserve), most)),
                  std::memory_order_relaxed);
  full_.store(usable < reserve, std::memory_order_relaxed);
}

Error DiskSpace::full_error() const {
  return {ErrorCode::no_space, "the disk of " + config_.options.directory + " is full: less than " +
                                   std::to_string(reserve_bytes()) + " bytes are free"};
}

// Free space is measured again once the admitted batches have used up what was last seen, so a
// burst cannot overrun the reserve from the commit queue.
void DiskSpace::charge(std::size_t bytes) {
  const auto size = static_cast<std::int64_t>(bytes);
  if (headroom_.fetch_sub(size, std::memory_order_relaxed) <= size) measure();
}

Status DiskSpace::admit(const Batch& batch, ReserveAccess access) {
  charge(batch.size());
  if (!full() || may_use_reserve(batch, access)) return {};
  Error error = full_error();
  error.message += "; nothing was written, and writes resume when space is freed";
  return error;
}

bool DiskSpace::may_use_reserve(const Batch& batch, ReserveAccess access) const {
  if (!config_.managed.load()) return false;
  const std::uint64_t floor = config_.options.memtable_bytes / reserve_floor_divisor;
  if (access == ReserveAccess::last_quarter)
    return usable_bytes_.load() >= std::min(manifest_room, floor) + batch.size();
  if (usable_bytes_.load() < floor + batch.size()) return false;
  if (access == ReserveAccess::all) return true;
  std::string encoded;
  batch.encode(encoded, config_.disk_ids);
  LogFrame frame;
  frame.type = FrameType::batch;
  frame.first_sequence = 1;
  frame.count = static_cast<std::uint32_t>(batch.count());
  frame.payload = encoded;
  const auto& allows = config_.policy.may_use_reserve;
  ChangeReader changes(frame, config_.options.tables.size());
  for (LoggedChange change; changes.next(change);) {
    if (change.kind == EntryKind::remove) continue;
    if (!allows || !allows(config_.caller_id(change.table), change.value)) return false;
  }
  return true;
}

}  // namespace ouro::engine
