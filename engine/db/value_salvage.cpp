#include "engine/value_salvage.hpp"

#include "engine/common/point_read.hpp"
#include "engine/compaction/garbage.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/value/value_format.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace ouro::engine {
namespace {

/// A file that stays in use is read again after so many steps, because its damage may grow.
constexpr unsigned salvage_steps_per_read = 60;

/// Whether the newest version of `key` up to `at_most` is that value. True if it cannot be read.
bool may_be_current(const ReadState& state, std::string_view key, Sequence at_most,
                    const ValuePointer& value) {
  const TableId table = state.version->value_files().at(value.file).table;
  Entry entry;
  entry.key = key;
  if (is_in_memtable(state, table, entry, at_most)) return false;
  const PointRead read(key, at_most, ReadMode::blocking);
  Candidates candidates;
  state.version->find_candidates(table, read, candidates);
  for (std::size_t i = 0; i < candidates.count(); ++i) {
    Found found;
    if (!candidates[i].get(read, found)) return true;
    if (found.kind == Found::Kind::none) continue;
    if (found.kind != Found::Kind::separated) return false;
    const ValuePointer newest = value_pointer(found.value);
    return newest.file == value.file && newest.offset == value.offset;
  }
  return false;
}

}  // namespace

Result<SalvageStep> ValueSalvage::step(Db& db, std::uint64_t file) {
  auto& impl = dynamic_cast<DbImpl&>(db);
  // In this order, the state has everything that the snapshot sees.
  const std::shared_ptr<const Snapshot> now = db.snapshot();
  const std::shared_ptr<const ReadState> state = impl.pin(0).state;
  const auto& live = state->version->value_files();
  std::erase_if(files_, [&live](const auto& each) { return !live.contains(each.first); });
  if (!live.contains(file)) return SalvageStep();

  File& known = files_[file];
  if (known.steps_left == 0) {
    Result<UnreadableValues> values = impl.unreadable_values(*state->version, file);
    if (!values) return values.error();
    if (*values != known.values) known = {std::move(*values)};
    known.steps_left = salvage_steps_per_read;
  }
  --known.steps_left;

  SalvageStep result{.is_value_file = true};
  auto at = known.values.lower_bound(known.next);
  for (auto left = known.values.size(); left > 0 && result.keys.size() < keys_max; --left, ++at) {
    if (at == known.values.end()) at = known.values.begin();
    if (may_be_current(*state, at->second, now->sequence(), {file, at->first}))
      result.keys.push_back(at->second);
    known.next = at->first + 1;
  }
  if (!result.keys.empty()) {
    known.replaced_at.reset();
    return result;
  }
  if (!known.replaced_at) known.replaced_at = now->sequence();
  const auto is_damaged = [](const TableFile& table) { return table->is_damaged(); };
  if (impl.oldest_readable() < *known.replaced_at ||
      std::ranges::any_of(state->version->users_of(file), is_damaged))
    return result;

  const Status done = impl.quarantine_replaced(file, known.values);
  if (!done && done.error().code != ErrorCode::corruption) return done.error();
  known.steps_left = 0;  // after an error, the damage has grown
  result.quarantined = done.has_value();
  return result;
}

}  // namespace ouro::engine
