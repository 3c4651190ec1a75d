#include "kv/storage/index_rows.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

bool has_same_entries(const std::vector<Sibling>& a, const std::vector<Sibling>& b) {
  return std::ranges::equal(a, b, [](const Sibling& x, const Sibling& y) {
    return x.dot == y.dot && x.removed == y.removed && x.expires == y.expires;
  });
}

std::size_t value_bytes(const std::vector<Sibling>& live) {
  std::size_t bytes = 0;
  for (const Sibling& entry : live) bytes += entry.value.size();
  return bytes;
}

/// Moves rows out of both lists, which are sorted.
[[gnu::flatten]] void add_difference(std::vector<IndexRow>& before, std::vector<IndexRow>& after,
                                     bool rewrites_all, RowChanges& changes) {
  auto old_row = before.begin();
  for (IndexRow& row : after) {
    int order = 1;
    for (; old_row != before.end() && (order = old_row->key.compare(row.key)) < 0; ++old_row)
      changes.removed.push_back(std::move(old_row->key));
    const bool exists = order == 0 && old_row->links == row.links;
    if (order == 0) ++old_row;
    if (!exists || rewrites_all) changes.added.push_back(std::move(row));
  }
  for (; old_row != before.end(); ++old_row) changes.removed.push_back(std::move(old_row->key));
}

}  // namespace

std::size_t RowChanges::bytes() const {
  std::size_t bytes = added.size() * entry.size();
  for (const std::string& row : removed) bytes += row.size();
  for (const IndexRow& row : added) bytes += row.key.size() + row.links.size();
  return bytes;
}

void RowChanges::write_to(engine::Batch& batch) const {
  for (const std::string& row : removed) batch.remove(names_table, row);
  for (const IndexRow& row : added) put_linked_row(batch, row.key, entry, row.links);
}

IndexSet::IndexSet(std::span<const LocalIndex> indexes) {
  for (const LocalIndex& index : indexes)
    by_bucket_[index.bucket].emplace_back(index.definition, index.generation);
}

bool IndexSet::covers(std::string_view data_key) const {
  const Result<DataKey> key = parse_data_key(data_key);
  return key && by_bucket_.contains(key->bucket);
}

std::vector<const IndexSchema*> IndexSet::schemas_of(const DataKey& key) const {
  std::vector<const IndexSchema*> schemas;
  if (const auto indexes = by_bucket_.find(key.bucket); indexes != by_bucket_.end())
    for (const IndexSchema& index : indexes->second)
      if (index.generation() == key.generation) schemas.push_back(&index);
  return schemas;
}

RowChanges IndexSet::changes(std::string_view data_key, const std::vector<Sibling>& before,
                             const std::vector<Sibling>& after) const {
  RowChanges changes;
  const Result<DataKey> key = parse_data_key(data_key);
  const auto indexes = key ? by_bucket_.find(key->bucket) : by_bucket_.end();
  if (indexes == by_bucket_.end() || has_same_entries(before, after)) return changes;
  const std::uint64_t expires = rows_expiry(after);
  const bool expiry_changes = expires != rows_expiry(before);
  changes.entry = encode_name({key->token, expires});
  const std::size_t usual_rows = indexes->second.size() * 3 / 2;  // some fields are arrays
  changes.added.reserve(usual_rows);
  changes.removed.reserve(usual_rows);
  const ParsedRecord old_record(before), new_record(after);
  for (const IndexSchema& index : indexes->second) {
    if (index.generation() != key->generation) continue;
    if (!expiry_changes && index.has_same_fields(old_record, new_record)) continue;
    RecordRows old_rows = index.rows_of(key->key, old_record);
    RecordRows new_rows = index.rows_of(key->key, new_record);
    if (new_rows.oversized && (!old_rows.oversized || value_bytes(after) > value_bytes(before)))
      changes.outgrows_index = true;
    add_difference(old_rows.rows, new_rows.rows, expiry_changes, changes);
  }
  return changes;
}

}  // namespace ouro::kv
