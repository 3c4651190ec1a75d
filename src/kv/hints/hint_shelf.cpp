#include "kv/hints/hint_shelf.hpp"

#include "kv/flow/committed.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

std::size_t size_of(const HintRow& row) { return row.key.size() + row.value.size(); }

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

}  // namespace

// Readers look at the table until count() has said what is in it.
HintShelf::HintShelf(Parts parts) : parts_(parts), before_(parts.db.snapshot()) {
  parts_.reader.changed(1);
}

Task<Status> HintShelf::count() {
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
    Tally& tally = tallies_[target];
    tally.hints += sum.hints;
    tally.bytes += sum.bytes;
    tally.oldest = older(tally.oldest, sum.oldest);
    parts_.reader.changed(target, static_cast<std::int64_t>(sum.hints));
  }
  before_.reset();
  parts_.reader.changed(-1);
  co_return Status();
}

Task<Status> HintShelf::keep(Hint hint) {
  if (hint.since == 0) hint.since = parts_.clock.wall();
  const std::string key = hint_key(hint);
  const std::vector<Dot> replaced = co_await parts_.reader.names_in(key);
  keep_names(hint, replaced);
  const std::vector<SharedBytes> value = encode_hint(hint);
  std::size_t size = key.size();
  for (const SharedBytes& piece : value) size += piece.size();

  Tally& tally = tallies_[hint.target];
  if (tally.bytes + size > parts_.limits.bytes) {
    count_dropped(hint.target, HintDrop::full, 1);
    co_return Error{ErrorCode::busy,
                    "the hint store for node " + std::to_string(to_integer(hint.target)) +
                        " is full: restart that node, or remove it from the cluster"};
  }
  ++tally.hints;
  ++tally.pending;
  tally.bytes += size;
  tally.oldest = older(tally.oldest, hint.since);
  parts_.reader.changed(hint.target, 1);

  engine::Batch batch;
  batch.put(hints_table, key, value);
  const Status kept = co_await committed(parts_.db, std::move(batch), engine::Durability::disk);
  --tally.pending;
  if (kept) {
    ++tally.kept;
    parts_.statistics.hints_stored.add();
    co_return kept;
  }
  forget(hint.target, size);
  co_return kept;
}

Task<Status> HintShelf::remove(NodeId target, const std::vector<HintRow>& rows) {
  const Status erased = co_await erase(target, rows);
  if (erased) parts_.statistics.hints_delivered.add(rows.size());
  co_return erased;
}

Task<Status> HintShelf::erase(NodeId target, const std::vector<HintRow>& rows) {
  engine::Batch batch;
  for (const HintRow& row : rows) batch.remove(hints_table, row.key);
  const Status gone = co_await committed(parts_.db, std::move(batch), engine::Durability::memory);
  if (!gone) co_return gone;
  for (const HintRow& row : rows) forget(target, size_of(row));
  co_return Status();
}

// A hint that was kept twice is one row: settle() sets that right.
void HintShelf::forget(NodeId target, std::size_t size) {
  Tally& tally = tallies_[target];
  const bool counted = tally.hints > 0;
  tally.hints -= counted;
  tally.bytes -= std::min<std::uint64_t>(tally.bytes, size);
  if (counted) parts_.reader.changed(target, -1);
}

Task<Status> HintShelf::drop(NodeId target, const std::vector<HintRow>& rows, HintDrop why) {
  const Status removed = co_await erase(target, rows);
  if (!removed) co_return removed;
  count_dropped(target, why, rows.size());
  co_return Status();
}

void HintShelf::count_dropped(NodeId target, HintDrop why, std::uint64_t count) {
  parts_.statistics.hints_dropped[why].add(count);
  dropped_[target] += count;
}

std::uint64_t HintShelf::dropped(NodeId target) const {
  const auto at = dropped_.find(target);
  return at == dropped_.end() ? 0 : at->second;
}

void HintShelf::told(NodeId target, std::uint64_t count) {
  const auto at = dropped_.find(target);
  if (at != dropped_.end() && (at->second -= count) == 0) dropped_.erase(at);
}

// The round may have passed by where a row came to lie later.
void HintShelf::settle(NodeId target, const Tally& left) {
  Tally& tally = tallies_[target];
  if (tally.pending > 0 || tally.kept != left.kept) return;
  parts_.reader.changed(
      target, static_cast<std::int64_t>(left.hints) - static_cast<std::int64_t>(tally.hints));
  tally = left;
}

}  // namespace ouro::kv
