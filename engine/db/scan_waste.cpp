#include "engine/db/scan_waste.hpp"

#include <algorithm>

namespace ouro::engine {
namespace {

/// Fewer skipped entries than this never justify a flush.
constexpr std::uint64_t flush_waste_min = 8192;

}  // namespace

void DeadEntryCounter::count(std::string_view key) {
  if (dead_ == 0 || key < smallest_) smallest_ = key;
  if (key > largest_) largest_ = key;
  dead_ += interval;
}

DeadEntryCounter::~DeadEntryCounter() {
  if (dead_ == 0) return;
  bool wanted = false;
  for (unsigned level = 0; level < level_count; ++level)
    for (const TableFile& file : state_.version->level(table_, level).files) {
      if (!overlaps(file->meta(), smallest_, largest_)) continue;
      file->charge_scan(dead_);
      wanted = wanted || file->slows_scans();
    }
  const Memtable& memtable = *state_.active->memtable;
  if (memtable.has_entries(table_)) {
    const std::uint64_t total = waste_.in_memtables.fetch_add(dead_) + dead_;
    wanted = wanted || total >= std::max(flush_waste_min, memtable.entries() / 8);
  }
  if (wanted) waste_.cleanup_wanted.store(true);
}

}  // namespace ouro::engine
