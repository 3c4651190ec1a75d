#include "strong/model/index/index_changes.hpp"

#include "kv/model/index/index_schema.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/index_rows.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

/// Appends the rows and notes that lead from `before`, which may be null, to `after`. Takes the
/// rows of `after`.
void append_difference(const IndexedKey* before, KeyEntries& after, RowChanges& changes) {
  std::span<const RowChange> old;
  if (before != nullptr) old = before->entries.rows;
  auto at = old.begin();
  for (RowChange& row : after.rows) {
    for (; at != old.end() && at->key < row.key; ++at) changes.push_back(delete_row(at->key));
    const bool stored = at != old.end() && at->key == row.key;
    const bool same = stored && at->value && row.value && at->value->view() == row.value->view();
    if (stored) ++at;
    if (!same) changes.push_back(std::move(row));
  }
  for (; at != old.end(); ++at) changes.push_back(delete_row(at->key));
  if (before == nullptr) return;
  for (const std::string& claim : before->entries.claims)
    if (!std::ranges::binary_search(after.claims, claim))
      changes.push_back({note_row(claim, before->etag), SharedBytes()});
}

bool has_index_row(const IndexedKey& key, const RowChange& row) {
  return std::ranges::any_of(key.entries.rows, [&row](const RowChange& old) {
    return old.key == row.key && old.value && row.value && old.value->view() == row.value->view();
  });
}

std::size_t logged_size_from(const RowChanges& changes, std::size_t first) {
  std::size_t size = 0;
  for (std::size_t at = first; at < changes.size(); ++at) size += logged_size(changes[at]);
  return size;
}

Failure too_many_index_rows() {
  return {FailureCode::txn_too_large, "the keys of the request have more than " +
                                          std::to_string(txn_index_size_max) +
                                          " bytes of index rows; split it, or index fewer values"};
}

Outcome<KeyEntries> entries_of_malformed(const SharedIndexes& indexes, std::string_view key,
                                         const JsonTree& document) {
  if (const ShardIndex* const index = unique_index_of(indexes, key))
    return Failure{
        FailureCode::not_a_document,
        "the unique index " + index->spec.name + " cannot read the value: " + document.problem()};
  return KeyEntries();
}

class IndexUpdate {
 public:
  IndexUpdate(const HeldRows& rows, const KeyLayout& layout, IndexedWrites writes,
              std::vector<Part>& parts)
      : rows_(rows),
        layout_(layout),
        branch_(writes.branch),
        restores_(writes.restores),
        parts_(parts) {}

  Outcome<Additions> run() {
    for (std::size_t part = 0; part < parts_.size(); ++part) {
      const std::optional<IndexRead>& read = rows_.reads[part].indexed;
      const std::vector<KeyWrite>& writes = parts_[part].writes;
      for (std::size_t at = 0; read && at < writes.size(); ++at) {
        const bool superseded = at + 1 < writes.size() && writes[at + 1].key == writes[at].key;
        if (superseded || !any_covers(read->indexes, writes[at].key)) continue;
        if (auto failure = add_write(part, read->indexes, writes[at])) return std::move(*failure);
      }
    }
    if (gained_.empty()) return Additions();
    return claim_values();
  }

 private:
  struct GainedValue {
    std::string claim;
    std::string_view key;
    const SharedIndexes* indexes = nullptr;
  };

  Outcome<KeyEntries> new_entries(const SharedIndexes& indexes, const KeyWrite& write) const {
    JsonTree document;
    const std::string_view value = write.row.value.view();
    if (write.row.etag == 0) return KeyEntries();
    if (!JsonTree::begins_object(value)) return entries_in(indexes, layout_, write.key, value);
    if (!document.parse(value)) return entries_of_malformed(indexes, write.key, document);
    for (const SharedIndex& index : indexes)
      if (index->covers(write.key))
        if (auto failure = index->schema->check_write(document)) {
          const auto operation = std::ranges::find(branch_, write.key, &Operation::key);
          failure->operation = static_cast<std::uint32_t>(operation - branch_.begin());
          return std::move(*failure);
        }
    return entries_in(indexes, layout_, write.key, document);
  }

  std::optional<Failure> add_write(std::size_t part, const SharedIndexes& indexes,
                                   const KeyWrite& write) {
    if (keys_++ == 0 && rows_.truncated()) return too_many_index_rows();
    Outcome<KeyEntries> after = new_entries(indexes, write);
    if (!after) return after.error();
    const IndexedKey* const before = find_indexed(rows_.reads[part], write.key);
    const bool existed = before != nullptr && !rows_.ended.contains(before->lease);
    for (const RowChange& marker : after->markers)
      if (!restores_ && !(existed && has_index_row(*before, marker)))
        return unchecked_failure(indexes, write, marker);
    after->merge_markers();
    RowChanges& changes = parts_[part].rows;
    const std::size_t first = changes.size();
    append_difference(before, *after, changes);
    size_ += logged_size_from(changes, first);
    // A build can give a key more rows than a write could, and it must remain deletable.
    if (size_ > txn_index_size_max && (keys_ > 1 || write.row.etag != 0))
      return too_many_index_rows();

    for (const std::string& claim : after->claims)
      if (!existed || !std::ranges::binary_search(before->entries.claims, claim))
        gained_.push_back({claim, write.key, &indexes});
    if (after->unclaimable || gained_.size() > txn_claims_max)
      return Failure{FailureCode::txn_too_large,
                     "a request may add " + std::to_string(txn_claims_max) +
                         " values to unique indexes, and a key may have " +
                         std::to_string(kv::record_rows_max) + " in each"};
    if (!after->claims.empty() || (existed && !before->entries.claims.empty()))
      final_claims_.emplace_back(write.key, std::move(after->claims));
    return std::nullopt;
  }

  /// Names the index of `marker`.
  Failure unchecked_failure(SharedIndexes indexes, const KeyWrite& write,
                            const RowChange& marker) const {
    std::erase_if(indexes, [&marker](const SharedIndex& index) {
      return !marker.key.starts_with(row_key(RowKind::index, index->spec.id));
    });
    return {FailureCode::not_a_document,
            entries_in(indexes, layout_, write.key, write.row.value.view()).unchecked};
  }

  Outcome<Additions> claim_values() {
    ClaimJudge judge(rows_, parts_);
    for (const auto& [key, claims] : final_claims_) judge.set_final(key, claims);
    for (const GainedValue& value : gained_)
      if (!judge.take(value.claim, value.key).empty()) return violation_of(value);
    return judge.complete() ? Additions() : judge.needs();
  }

  /// It does not name the other key, which the caller may not be allowed to see.
  static Failure violation_of(const GainedValue& value) {
    Failure failure{FailureCode::unique_violation,
                    "another key has the same value in the unique index "};
    for (const SharedIndex& index : *value.indexes)
      if (value.claim.starts_with(row_key(RowKind::claim, index->spec.id)))
        failure.detail += index->spec.name;
    return failure;
  }

  const HeldRows& rows_;
  const KeyLayout& layout_;
  std::span<const Operation> branch_;
  bool restores_;
  std::vector<Part>& parts_;
  std::size_t keys_ = 0;
  std::size_t size_ = 0;
  std::vector<GainedValue> gained_;
  std::vector<std::pair<std::string_view, std::vector<std::string>>> final_claims_;
};

}  // namespace

Outcome<Additions> add_index_changes(const HeldRows& rows, const KeyLayout& layout,
                                     IndexedWrites writes, std::vector<Part>& parts) {
  return IndexUpdate(rows, layout, writes, parts).run();
}

bool delete_index_rows(const ShardRead& read, Part& part) {
  if (!read.indexed) return true;
  const bool truncated = read.indexed->truncated;
  std::size_t size = 0;
  const auto is_left_out = [&](const KeyWrite& write) {
    const IndexedKey* const before = find_indexed(read, write.key);
    if (before == nullptr) return truncated;
    const std::size_t first = part.rows.size();
    KeyEntries none;
    append_difference(before, none, part.rows);
    size += logged_size_from(part.rows, first);
    if (first == 0 || size <= txn_index_size_max) return false;
    part.rows.resize(first);
    return true;
  };
  return std::erase_if(part.writes, is_left_out) == 0;
}

}  // namespace ouro::strong
