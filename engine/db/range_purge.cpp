#include "engine/range_purge.hpp"

#include "engine/common/point_read.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/db/range_filter.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::engine {
namespace {

/// The fraction of the file's tokens that are in `ranges`, all of which overlap it.
double share_in(const FileMeta& file, std::span<const Range> ranges) {
  const std::uint64_t first = key_prefix(file.smallest), last = key_prefix(file.largest);
  if (first == last) return 1;
  std::uint64_t tokens = 0;
  for (const Range& range : ranges) {
    const std::uint64_t end = range.end.empty() ? last : std::min(last, key_prefix(range.end));
    tokens += end - std::max(first, key_prefix(range.start));
  }
  return static_cast<double>(tokens) / static_cast<double>(last - first);
}

}  // namespace

RangePurge::RangePurge(Db& db, TableRanges ranges) : db_(db), ranges_(std::move(ranges)) {
  for (auto& [table, of_table] : ranges_) of_table = coalesce(std::move(of_table));
}

Result<bool> RangePurge::step() {
  for (const auto& [table, ranges] : ranges_) {
    const Result<bool> purged = dynamic_cast<DbImpl&>(db_).purge_file(table, ranges, clean_files_);
    if (!purged) return purged.error();
    if (*purged) return false;
  }
  if (!value_files_) value_files_ = dynamic_cast<DbImpl&>(db_).wasteful_value_files();
  if (!value_files_->empty()) {
    const auto collected = maintenance(db_).reclaim(value_files_->back(), DbImpl::after_drop);
    if (!collected) return collected.error();
    value_files_->pop_back();
    return false;
  }
  if (flushed_) return true;
  // Last, because on a full disk the files must make room for it.
  if (const auto flushed = dynamic_cast<DbImpl&>(db_).flush_present(); !flushed)
    return flushed.error();
  flushed_ = true;
  value_files_.reset();
  return false;
}

PurgeCost estimate_purge(const Db& db, TableId table, std::vector<Range> ranges) {
  ranges = coalesce(std::move(ranges));
  const DbImpl::PinnedTable pinned = dynamic_cast<const DbImpl&>(db).pin(table);
  PurgeCost cost;
  for (unsigned level = 0; level < level_count; ++level)
    for (const TableFile& file : pinned.state->version->level(pinned.id, level).files) {
      const FileMeta& meta = file->meta();
      const std::span<const Range> within = ranges_within(meta, ranges);
      if (within.empty()) continue;
      const std::uint64_t size = size_with_values(meta);
      const auto freed =
          static_cast<std::uint64_t>(share_in(meta, within) * static_cast<double>(size));
      cost.freed += freed;
      cost.rewritten += size - freed;
    }
  return cost;
}

}  // namespace ouro::engine
