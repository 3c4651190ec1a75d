#include "engine/db/db_impl.hpp"
#include "engine/db/db_iterator.hpp"
#include "engine/table/merging_iterator.hpp"
#include "engine/version/point_lookup.hpp"

#include <string>
#include <utility>

namespace ouro::engine {
namespace {

Error unknown_table(TableId table) {
  return {ErrorCode::invalid_argument, "table " + std::to_string(table) + " was not opened"};
}

}  // namespace

Status DbImpl::check_snapshot(const Snapshot* snapshot) const {
  if (snapshot == nullptr || snapshot->sequence() >= snapshots_valid_from_.load()) return {};
  return Error{ErrorCode::busy, "a damaged table file was replaced after this snapshot of " +
                                    options_.directory + " was taken; retry with a new snapshot"};
}

Status DbImpl::get(std::span<Lookup> lookups, ReadOptions options) {
  for (Lookup& lookup : lookups) {
    lookup.value.reset();
    if (lookup.table >= disk_ids_.size()) return unknown_table(lookup.table);
  }
  // The state first: compaction may drop what is older than the sequence it saw, so a sequence
  // older than the state could miss keys.
  const auto look = [&](const ReadState& present) -> Status {
    if (Status valid = check_snapshot(options.snapshot); !valid) return valid;
    const Sequence at_most = options.snapshot != nullptr ? options.snapshot->sequence()
                                                         : visible_.load(std::memory_order_acquire);
    return look_up({present, disk_ids_, at_most, options.mode}, lookups);
  };
  // Whoever may wait for the disk keeps the state by itself.
  if (options.mode == ReadMode::blocking) return look(*state());
  const auto present = state_.read();
  return look(*present);
}

std::unique_ptr<Iterator> DbImpl::scan(TableId table, Range range, ReadOptions options) {
  if (table >= disk_ids_.size()) return make_failed_iterator(unknown_table(table));
  table = disk_ids_[table];
  std::shared_ptr<const ReadState> present = state();
  if (Status valid = check_snapshot(options.snapshot); !valid)
    return make_failed_iterator(valid.error());
  const Sequence at_most = options.snapshot != nullptr ? options.snapshot->sequence()
                                                       : visible_.load(std::memory_order_acquire);
  auto sources =
      sources_of(*present, table, range, {.mode = options.mode, .fill_cache = options.fill_cache});
  ScanView view{.range = std::move(range), .at_most = at_most, .pin = present};
  if (managed_.load(std::memory_order_relaxed))
    view.dead =
        std::make_unique<DeadEntryCounter>(scan_waste_, *present, table, options_.tables[table]);
  return make_iterator(merge(std::move(sources)), std::move(view));
}

}  // namespace ouro::engine
