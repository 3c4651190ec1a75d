#include "strong/host/row_counter.hpp"

#include "base/check.hpp"
#include "strong/host/shard_rows.hpp"
#include "strong/row_heads.hpp"
#include "strong/size_groups.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t counted_lookups_max = 256;  // in one job on the lane

RowTotals size_of_row(const RowCounter::Parts& parts, std::string_view key,
                      std::string_view value) {
  const std::optional<std::uint64_t> stored = parts.client_bytes(key, value);
  return {row_change_size(key, whole_row_size(key, value)), {stored ? 1U : 0U, stored.value_or(0)}};
}

void replace_contents(ShardContents& total, const ShardContents& before,
                      const ShardContents& after) {
  total.keys += after.keys - before.keys;
  total.bytes += after.bytes - before.bytes;
}

ShardContents share_of_group(const RowTotals& row) {
  return row.contents.keys != 0 || row.bytes == 0 ? row.contents : ShardContents{1, row.bytes};
}

}  // namespace

bool RowCounter::note(std::span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.index <= noted_) continue;
    if (!counted_) counted_ = parts_.db->snapshot();
    noted_ = entry.index;
    const auto add = [this](std::string_view key, std::optional<std::string_view> value) {
      pending_.push_back(
          {noted_, std::string(key), value ? size_of_row(parts_, key, *value) : RowTotals()});
      pending_bytes_ += sizeof(Change) + key.size();
    };
    if (is_rows_entry(entry) && !for_each_row_change(entry.data.view(), add)) return false;
  }
  return pending_bytes_ <= pending_bytes_max;
}

std::shared_ptr<RowCounter::Update> RowCounter::begin_update(raft::Index visible, bool scan) {
  const bool scans = scan && !count_.complete;
  if (visible < count_.index || (noted_ == count_.index && !scans)) return nullptr;
  auto update = std::make_shared<Update>();
  update->parts_ = parts_;
  update->count_ = count_;
  update->before_ = counted_;
  update->after_ = parts_.db->snapshot();
  update->changes_ = std::exchange(pending_, {});
  update->scans_ = scans;
  pending_bytes_ = 0;
  return update;
}

void RowCounter::end_update(Update& update) {
  check(update.count_.index >= count_.index && update.count_.index <= noted_);
  count_ = std::move(update.count_);
  counted_ = count_.index < noted_ ? update.after_ : nullptr;
  for (const Change& change : update.later_) pending_bytes_ += sizeof(Change) + change.key.size();
  pending_.insert(pending_.begin(), std::make_move_iterator(update.later_.begin()),
                  std::make_move_iterator(update.later_.end()));
}

Result<bool> RowCounter::Update::run() {
  if (!std::exchange(selected_, true))
    if (const Status selected = select_changes(); !selected) return selected.error();
  const std::shared_ptr<const Rows> rows = make_shard_rows(*parts_.db, parts_.id, parts_.slot);
  for (std::size_t lookups = 0; !changes_.empty(); changes_.pop_back()) {
    if (lookups++ == counted_lookups_max) return false;
    const Change& change = changes_.back();
    const auto read = rows->get(change.key, {.snapshot = before_.get(), .body = no_bytes});
    if (!read) return read.error();
    const std::optional<SharedBytes>& old = *read;
    replace_row(change.key, old ? size_of_row(parts_, change.key, old->view()) : RowTotals(),
                change.size);
  }
  if (scans_)
    if (const Status scanned = scan_chunk(*rows); !scanned) return scanned.error();
  return true;
}

void RowCounter::Update::replace_row(std::string_view key, const RowTotals& before,
                                     const RowTotals& after) {
  count_.totals.bytes += after.bytes - before.bytes;
  replace_contents(count_.totals.contents, before.contents, after.contents);
  const std::string_view name = parts_.has_tables ? size_group_of(key) : std::string_view();
  if (name.empty()) return;
  auto group = count_.groups.find(name);
  if (group == count_.groups.end()) group = count_.groups.emplace(name, ShardContents()).first;
  replace_contents(group->second, share_of_group(before), share_of_group(after));
  if (group->second.keys == 0) count_.groups.erase(group);
}

// Keeps the last change that `after_` includes, of each row that was counted.
Status RowCounter::Update::select_changes() {
  const auto row = parts_.db->get(shard_log_table, log_key(parts_.id, applied_state_key),
                                  {.snapshot = after_.get()});
  if (!row) return row.error();
  const Result<AppliedState> applied = decode_applied_state(row->value_or(SharedBytes()).view());
  if (!applied) return applied.error();
  count_.index = applied->index;
  const auto later = std::ranges::upper_bound(changes_, count_.index, {}, &Change::index);
  later_.assign(std::make_move_iterator(later), std::make_move_iterator(changes_.end()));
  changes_.erase(later, changes_.end());
  if (!count_.complete)
    std::erase_if(changes_, [this](const Change& change) { return change.key >= count_.next; });
  std::ranges::reverse(changes_);
  std::ranges::stable_sort(changes_, {}, &Change::key);
  const auto same_row = [](const Change& a, const Change& b) { return a.key == b.key; };
  changes_.erase(std::unique(changes_.begin(), changes_.end(), same_row), changes_.end());
  return {};
}

Status RowCounter::Update::scan_chunk(const Rows& rows) {
  const auto row = rows.scan({count_.next, {}},
                             {.snapshot = after_.get(), .fill_cache = false, .body = no_bytes});
  std::size_t visited = 0;
  for (row->seek_to_first(); row->valid() && visited < chunk_bytes; row->next()) {
    visited += row_change_size(row->key(), row->value().size());
    replace_row(row->key(), {}, size_of_row(parts_, row->key(), row->value()));
  }
  if (Status read = row->status(); !read) return read;
  count_.next = row->valid() ? row->key() : std::string_view();
  count_.complete = count_.next.empty();
  return {};
}

}  // namespace ouro::strong
