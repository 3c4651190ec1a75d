// How everything that a node has of an arc is removed.
#include "base/check.hpp"
#include "engine/range_purge.hpp"
#include "kv/storage/index_rows.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"
#include "kv/transfer/drop_batch.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

struct DepartingKeys {
  FoundKeys found;
  std::vector<std::string> rows;  ///< Theirs in the table `names`.
};

/// The arc's first keys in `range`. `indexes` may be null. Blocking.
Result<DepartingKeys> departing_keys(const ArcSnapshot& at, const engine::Range& range,
                                     const ScanLimits& limits, const IndexSet* indexes) {
  DepartingKeys departing;
  std::size_t index_bytes = 0;
  const auto add = [&](std::string_view key, std::string_view record) {
    if (departing.found.keys.size() >= limits.keys || index_bytes >= limits.bytes) return false;
    departing.found.keys.emplace_back(key);
    if (std::string row = name_row(key); !row.empty()) departing.rows.push_back(std::move(row));
    if (indexes == nullptr || !indexes->covers(key)) return true;
    const Result<Object> object = decode_record(SharedBytes(nullptr, record));
    if (!object) return true;  // its rows are left over
    RowChanges changes = indexes->changes(key, object->live, {});
    index_bytes += changes.bytes();
    std::ranges::move(changes.removed, std::back_inserter(departing.rows));
    return true;
  };
  Result<Visited> visited = visit_records(at, range, limits, add);
  if (!visited) return visited.error();
  departing.found.end = std::move(visited->end);
  return departing;
}

engine::Range rows_with(const std::string& prefix) { return {prefix, prefix_end(prefix)}; }

Error drop_interrupted() { return {ErrorCode::closed, "the node is shutting down"}; }

}  // namespace

Task<Status> TransferReceiver::drop(ArcId arc) { return drop(std::vector{arc}); }

Task<Status> TransferReceiver::drop(std::vector<ArcId> arcs) {
  const DropBatch::Home here{this, nullptr};
  DropBatch batch;
  for (const ArcId arc : arcs) co_await batch.add(arc, here);
  co_return co_await batch.finish();
}

Task<Status> TransferReceiver::begin_drop(ArcId arc) {
  if (const Status claimed = claim(arc); !claimed) co_return claimed;
  const Status begun = co_await parts_.home.streams().begin_drop(arc);
  if (!begun) under_way_.erase(arc);
  co_return begun;
}

Task<Result<engine::TableRanges>> TransferReceiver::clear_rows(ArcId arc,
                                                               const std::set<ArcId>& batch) {
  // R17: the clock goes first, or the missing keys would count as deleted.
  check(parts_.home.state().dropping(arc) && batch.contains(arc));
  std::map<engine::TableId, engine::Range> ranges;
  ranges[clocks_table] = rows_with(rest_prefix(arc));
  ranges[changes_table] = rows_with(change_prefix(arc));
  // Only objects lie beside those of other N.
  const engine::Range objects = arc_range(arc);
  if (parts_.home.streams().lock_range(arc, batch)) ranges[data_table] = objects;
  const Status nameless = co_await clear_names(arc, objects);
  if (!nameless) co_return nameless.error();

  // A purge costs a flush and rewrites files, so a batch with little data goes row by row.
  ScanLimits small = parts_.limits;
  small.keys = std::max<std::size_t>(small.keys / batch.size(), 1);
  small.visited_bytes = std::max<std::size_t>(small.visited_bytes / batch.size(), 1);
  engine::TableRanges large;
  for (const auto& rows : ranges) {
    const Result<bool> cleared = co_await clear_if_small(arc, rows.first, rows.second, small);
    if (!cleared) co_return cleared.error();
    if (!*cleared) large[rows.first].push_back(rows.second);
  }
  co_return large;
}

Task<Status> TransferReceiver::purge(engine::TableRanges ranges) {
  const auto running = std::make_shared<engine::RangePurge>(parts_.db, std::move(ranges));
  while (!state_.ending) {
    auto stepping = on_lane<bool>(parts_.lane, [running] { return running->step(); });
    const Result<bool> done = co_await std::move(stepping);
    if (!done) co_return done.error();
    if (*done) co_return Status();
  }
  co_return drop_interrupted();
}

Task<Status> TransferReceiver::end_drop(ArcId arc, bool cleared) {
  parts_.home.streams().unlock_range(arc);
  Status finished;
  if (cleared) finished = co_await parts_.home.streams().finish_drop(arc);
  under_way_.erase(arc);
  co_return finished;
}

// They lie among those of other arcs, so they go one by one, before the objects that tell them.
// Objects that share their range also go one by one, in the same pass.
Task<Status> TransferReceiver::clear_names(ArcId arc, engine::Range objects) {
  const bool shared = !parts_.home.state().alone.contains(arc);
  std::string start = objects.start;
  while (true) {
    if (state_.ending) co_return drop_interrupted();
    auto work = [at = latest(arc), range = engine::Range{start, objects.end},
                 limits = parts_.limits, indexes = parts_.home.state().indexes] {
      return departing_keys(at, range, limits, indexes.get());
    };
    auto finding = on_lane<DepartingKeys>(parts_.lane, std::move(work));
    Result<DepartingKeys> departing = co_await std::move(finding);
    // What cannot be read is no reason to keep the objects: names without a key are passed over.
    if (!departing && departing.error().code == ErrorCode::corruption && !shared)
      co_return Status();
    if (!departing) co_return departing.error();
    FoundKeys* const found = &departing->found;
    const bool last = found->end == objects.end;
    std::size_t bytes = 0;
    for (const std::string& row : departing->rows) bytes += row.size();
    Status removed =
        co_await parts_.home.streams().remove_rows(arc, names_table, std::move(departing->rows));
    if (removed && shared) {
      removed = co_await parts_.home.streams().remove_rows(arc, data_table, std::move(found->keys));
    }
    if (!removed || last) co_return removed;
    start = std::move(found->end);
    co_await parts_.governor.admit(bytes);
  }
}

/// Returns false, and deletes nothing, if the range exceeds `limits`.
Task<Result<bool>> TransferReceiver::clear_if_small(ArcId arc, engine::TableId table,
                                                    engine::Range range, ScanLimits limits) {
  auto work = [at = latest(arc), table, range, limits] {
    if (table == data_table) return keys_between(at, range.start, range.end, limits);
    return rows_between(*at.db, table, range, limits);
  };
  auto finding = on_lane<FoundKeys>(parts_.lane, std::move(work));
  Result<FoundKeys> found = co_await std::move(finding);
  if (!found) co_return found.error();
  if (found->end != range.end) co_return false;
  const Status removed =
      co_await parts_.home.streams().remove_rows(arc, table, std::move(found->keys));
  if (!removed) co_return removed.error();
  co_return true;
}

}  // namespace ouro::kv
