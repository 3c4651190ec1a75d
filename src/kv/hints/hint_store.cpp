#include "kv/hints/hint_store.hpp"

#include "engine/reserve.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t dropped_bytes_at_once = 256 << 10;

std::int64_t row_size(std::string_view key, const std::optional<SharedBytes>& value) {
  return value ? static_cast<std::int64_t>(key.size() + value->size()) : 0;
}

SharedBytes row_value(const Hint& hint) {
  std::string value;
  for (const SharedBytes& piece : encode_hint(hint)) value += piece.view();
  return SharedBytes(std::move(value));
}

WallTime older(WallTime one, WallTime other) {
  if (one == 0 || other == 0) return std::max(one, other);
  return std::min(one, other);
}

/// The hint of a retry replaces the row of the first attempt, but names only its first dot. If a
/// fallback node coordinated the write, nothing else brings the other dots to the owners' clocks.
void keep_names(Hint& hint, const std::vector<Dot>& replaced) {
  for (const Dot& dot : replaced) {
    const bool follows = dot.actor == hint.dot.actor && dot.counter > hint.dot.counter &&
                         dot.counter - hint.dot.counter < sibling_count_max;
    if (follows && hint.frame.context.contains(dot)) hint.frame.names.push_back(dot);
  }
}

/// The hint that replaces both `stored` and `hint`; nothing if `stored` must be kept as it is.
std::optional<Hint> combined(Result<Hint> stored, Hint hint) {
  if (hint.form == HintForm::write) {
    if (stored) keep_names(hint, stored->frame.names);
    return hint;
  }
  std::optional<Hint> merged = stored ? merge_hints(std::move(*stored), hint) : std::nullopt;
  if (!merged && hint.form == HintForm::reference) return hint;
  return merged;
}

}  // namespace

/// The changes of one batch.
struct HintStore::Edit {
  /// Replaces or deletes the row of a loaded slot.
  void set(Slots::iterator slot, std::optional<SharedBytes> value) {
    rows += (value ? 1 : 0) - (slot->second.value ? 1 : 0);
    bytes += row_size(slot->first, value) - row_size(slot->first, slot->second.value);
    if (value)
      batch.put(hints_table, slot->first, std::span(&*value, 1));
    else
      batch.remove(hints_table, slot->first);
    values.emplace_back(slot, std::move(value));
  }

  /// Adds a merged hint under a key of its own.
  void add_closed(const std::string& open_key, const SharedBytes& value) {
    const std::string key = closed_hint_key(open_key, value.view());
    ++rows;
    bytes += row_size(key, value);
    batch.put(hints_table, key, std::span(&value, 1));
  }

  engine::Batch batch;
  std::vector<std::pair<Slots::iterator, std::optional<SharedBytes>>> values;
  std::int64_t rows = 0, bytes = 0;
};

// Readers look at the table until count() has said what is in it.
HintStore::HintStore(Parts parts) : parts_(parts), before_(parts.db.snapshot()) {
  parts_.reader.changed(1);
}

Task<Status> HintStore::count() {
  std::map<NodeId, HintCount::Sum> found;  // none is counted if it fails, for it is called again
  std::string next;
  do {
    Task<Result<HintCount>> counting =
        parts_.reader.count(before_, std::move(next), parts_.loop, parts_.loop_count);
    Result<HintCount> count = co_await std::move(counting);
    // The quarantine of a file has expired the snapshot. The next one also has the hints of this
    // run, which count twice until settle().
    if (!count && count.error().code == ErrorCode::busy) before_ = parts_.db.snapshot();
    if (!count) co_return count.error();
    for (const auto& [target, sum] : count->targets) {
      HintCount::Sum& all = found[target];
      all.hints += sum.hints;
      all.bytes += sum.bytes;
      all.oldest = older(all.oldest, sum.oldest);
    }
    next = std::move(count->next);
  } while (!next.empty());
  for (const auto& [target, sum] : found) {
    adjust(target, static_cast<std::int64_t>(sum.hints), static_cast<std::int64_t>(sum.bytes));
    tallies_[target].oldest = older(tallies_[target].oldest, sum.oldest);
    referenced_.insert(target);
  }
  before_.reset();
  parts_.reader.changed(-1);
  co_return Status();
}

HintStore::Slots::iterator HintStore::pin(std::string key) {
  const auto slot = slots_.try_emplace(std::move(key)).first;
  ++slot->second.users;
  return slot;
}

void HintStore::unpin(Slots::iterator slot) {
  if (--slot->second.users == 0) slots_.erase(slot);
}

// Only a row that exists and is not cached needs the disk.
Task<Status> HintStore::load(Slots::iterator slot) {
  Slot& state = slot->second;
  while (!state.loaded) {
    const std::uint64_t failures = state.failures;
    Result<std::optional<SharedBytes>> row = parts_.reader.read_cached(slot->first);
    if (!row && row.error().code == ErrorCode::would_block)
      row = co_await parts_.reader.read(slot->first);
    if (state.loaded || state.failures != failures) continue;
    if (!row) co_return row.error();
    state.value = std::move(*row);
    state.loaded = true;
  }
  co_return Status();
}

Task<Status> HintStore::keep(Hint hint) {
  if (hint.since == 0) hint.since = parts_.clock.wall();
  const auto slot = pin(hint_key(hint));
  const Status kept = co_await write(slot, std::move(hint));
  unpin(slot);
  co_return kept;
}

Task<Status> HintStore::write(Slots::iterator slot, Hint hint) {
  const Status loaded = co_await load(slot);
  const auto& [key, state] = *slot;
  Edit edit;
  if (!loaded && hint.form == HintForm::merged) {
    edit.add_closed(key, row_value(hint));  // the row that cannot be read may have votes
  } else if (!loaded || !state.value) {
    edit.set(slot, row_value(hint));
  } else if (const std::optional<Hint> both = combined(decode_hint(key, *state.value), hint)) {
    edit.set(slot, row_value(*both));
  } else {
    edit.add_closed(key, *state.value);
    edit.set(slot, row_value(hint));
  }
  Tally& tally = tallies_[hint.target];  // also for a refusal, which the sender must report
  if (!has_room(hint, edit.bytes)) {
    count_dropped(hint.target, HintDrop::full, hint.writes);
    co_return Error{ErrorCode::busy,
                    "the hint store for node " + std::to_string(to_integer(hint.target)) +
                        " is full: restart that node, or remove it from the cluster"};
  }
  tally.oldest = older(tally.oldest, hint.since);
  const bool may_be_vote = hint.form != HintForm::reference;
  const auto durability = may_be_vote ? engine::Durability::disk : engine::Durability::os;
  const Status kept = co_await commit(hint.target, std::move(edit), durability);
  ++tally.changes;
  if (!may_be_vote) referenced_.insert(hint.target);
  if (kept) parts_.statistics.hints_stored.add(hint.writes);
  co_return kept;
}

bool HintStore::has_room(const Hint& hint, std::int64_t growth) const {
  if (hint.form == HintForm::reference && is_short_of_space()) return false;
  if (growth <= 0) return true;
  const auto more = static_cast<std::uint64_t>(growth);
  return tallies_.at(hint.target).bytes + more <= parts_.limits.bytes &&
         parts_.reader.bytes() + 2 * more <= engine::headroom_of(parts_.db);
}

// The margin leaves time for the deletion, and for the compaction that frees the space.
bool HintStore::is_short_of_space() const {
  const std::uint64_t margin = engine::reserve_of(parts_.db).bytes / 2;
  return parts_.reader.bytes() + margin > engine::headroom_of(parts_.db);
}

// Rows are counted from before they can be read until after they are gone.
Task<Status> HintStore::commit(NodeId target, Edit edit, engine::Durability durability) {
  const bool deletes = edit.rows < 0;
  if (!deletes) adjust(target, edit.rows, edit.bytes);
  bool queued = false;
  std::move_only_function<void()> on_queued = [&edit, &queued] {
    queued = true;
    for (auto& [slot, value] : edit.values) {
      slot->second.value = std::move(value);
      slot->second.loaded = true;
    }
  };
  ++tallies_[target].pending;
  const Status done =
      co_await committed(parts_.db, std::move(edit.batch), durability, std::move(on_queued));
  --tallies_[target].pending;
  if (done && deletes) adjust(target, edit.rows, edit.bytes);
  if (!done && !deletes) adjust(target, -edit.rows, -edit.bytes);
  if (done || !queued) co_return done;
  for (const auto& [slot, value] : edit.values) {
    slot->second.value.reset();
    slot->second.loaded = false;
    ++slot->second.failures;
  }
  co_return done;
}

// Before count() has ended, a row of an earlier run can shrink by more than the tally has.
void HintStore::adjust(NodeId target, std::int64_t rows, std::int64_t bytes) {
  Tally& tally = tallies_[target];
  rows = std::max(rows, -static_cast<std::int64_t>(tally.hints));
  bytes = std::max(bytes, -static_cast<std::int64_t>(tally.bytes));
  tally.hints += static_cast<std::uint64_t>(rows);
  tally.bytes += static_cast<std::uint64_t>(bytes);
  if (rows != 0) parts_.reader.changed(target, rows);
  parts_.reader.resized(bytes);
}

Task<Result<std::uint64_t>> HintStore::erase(NodeId target, const std::vector<HintRow>& rows) {
  std::vector<Slots::iterator> slots;
  Status status;
  for (std::size_t i = 0; i < rows.size() && status; ++i) {
    slots.push_back(pin(rows[i].key));
    status = co_await load(slots.back());
  }
  Edit edit;
  std::uint64_t writes = 0;
  for (std::size_t i = 0; i < slots.size() && status; ++i) {
    const std::optional<SharedBytes>& value = slots[i]->second.value;
    if (!value || value->view() != rows[i].value.view()) continue;
    writes += hint_summary(value->view()).writes;
    edit.set(slots[i], std::nullopt);
  }
  if (edit.rows < 0) status = co_await commit(target, std::move(edit), engine::Durability::memory);
  for (const Slots::iterator slot : slots) unpin(slot);
  if (!status) co_return status.error();
  co_return writes;
}

Task<Status> HintStore::remove(NodeId target, const std::vector<HintRow>& rows) {
  const Result<std::uint64_t> writes = co_await erase(target, rows);
  if (!writes) co_return writes.error();
  parts_.statistics.hints_delivered.add(*writes);
  co_return Status();
}

Task<Status> HintStore::drop(NodeId target, const std::vector<HintRow>& rows, HintDrop why) {
  const Result<std::uint64_t> writes = co_await erase(target, rows);
  if (!writes) co_return writes.error();
  if (*writes > 0) count_dropped(target, why, *writes);
  co_return Status();
}

Task<Status> HintStore::make_room(std::shared_ptr<const cluster::View> view) {
  while (!referenced_.empty() && is_short_of_space()) {
    const NodeId target = referenced_.extract(referenced_.begin()).value();
    const Status dropped = co_await drop_references(target, view);
    ++tallies_[target].changes;
    if (dropped) continue;
    referenced_.insert(target);
    co_return dropped;
  }
  co_return Status();
}

Task<Status> HintStore::drop_references(NodeId target, std::shared_ptr<const cluster::View> view) {
  std::string next = hint_prefix(target);
  while (true) {
    Result<HintPage> page =
        co_await parts_.reader.page(target, std::move(next), dropped_bytes_at_once, view);
    if (!page) co_return page.error();
    if (page->rows.empty()) co_return Status();
    next = std::move(page->next);
    std::erase_if(page->rows, [](const HintRow& row) {
      const Result<HintKey> key = parse_hint_key(row.key);
      return !key || key->form != HintForm::reference;
    });
    const Status dropped = co_await drop(target, page->rows, HintDrop::full);
    if (!dropped) co_return dropped;
  }
}

void HintStore::count_dropped(NodeId target, HintDrop why, std::uint64_t count) {
  parts_.statistics.hints_dropped[why].add(count);
  dropped_[target] += count;
}

std::uint64_t HintStore::dropped(NodeId target) const {
  const auto at = dropped_.find(target);
  return at == dropped_.end() ? 0 : at->second;
}

void HintStore::told(NodeId target, std::uint64_t count) {
  const auto at = dropped_.find(target);
  if (at == dropped_.end()) return;
  at->second -= count;
  if (at->second == 0) dropped_.erase(at);
}

// The round may have passed by where a row came to lie later.
void HintStore::settle(NodeId target, const Tally& left) {
  Tally& tally = tallies_[target];
  if (tally.pending > 0 || tally.changes != left.changes) return;
  adjust(target, static_cast<std::int64_t>(left.hints) - static_cast<std::int64_t>(tally.hints),
         static_cast<std::int64_t>(left.bytes) - static_cast<std::int64_t>(tally.bytes));
  tally.oldest = left.oldest;
}

}  // namespace ouro::kv
