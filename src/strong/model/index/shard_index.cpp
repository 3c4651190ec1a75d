#include "strong/model/index/shard_index.hpp"

#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/json_schema.hpp"
#include "strong/model/index/table_schema.hpp"
#include "strong/model/index/unchecked.hpp"
#include "strong/model/plan.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::strong {
namespace {

std::shared_ptr<const RowSchema> make_schema(const IndexSpec& spec) {
  if (spec.kind == IndexSpec::Kind::json) return JsonSchema::decode(spec.schema);
  return make_table_schema(spec);
}

/// `reason_of` returns the unchecked_reason() for a kv::TupleLayout.
KeyEntries markers_in(const SharedIndexes& indexes, const KeyLayout& layout, std::string_view key,
                      std::string_view value, const auto& reason_of) {
  KeyEntries entries;
  for (const SharedIndex& index : indexes) {
    if (!index->is_unique() || !index->covers(key)) continue;
    const JsonSchema& schema = *index->json();
    const std::string_view reason = reason_of(schema.rows().layout());
    if (reason.empty() || !schema.rows().partition_of(key)) continue;
    const IndexEntry marker{schema.unchecked_prefix().append(key),
                            unchecked_digest(schema.rows().layout(), value)};
    entries.markers.push_back(index_row(index->spec.id, key, layout.token_of(key), marker));
    entries.unchecked = "the unique index " + index->spec.name + " cannot check the value: ";
    entries.unchecked += reason;
  }
  return entries;
}

}  // namespace

std::size_t KeyEntries::bytes() const {
  std::size_t size = claims.size() * claim_row_size;
  for (const RowChange& row : rows) size += logged_size(row);
  return size;
}

void KeyEntries::merge_markers() {
  if (markers.empty()) return;
  std::ranges::move(markers, std::back_inserter(rows));
  markers.clear();
  std::ranges::sort(rows, {}, &RowChange::key);
}

bool ShardIndex::is_unique() const { return json() != nullptr && json()->unique(); }

const JsonSchema* ShardIndex::json() const {
  return spec.kind == IndexSpec::Kind::json ? static_cast<const JsonSchema*>(schema.get())
                                            : nullptr;
}

SharedIndex compile_index(IndexSpec spec) {
  std::shared_ptr<const RowSchema> schema = make_schema(spec);
  if (!schema) return nullptr;
  return std::make_shared<const ShardIndex>(ShardIndex{std::move(spec), std::move(schema)});
}

KeyEntries entries_in(const SharedIndexes& indexes, const KeyLayout& layout, std::string_view key,
                      const JsonTree& document) {
  KeyEntries entries = markers_in(
      indexes, layout, key, document.text(JsonTree::root),
      [&document](const kv::TupleLayout& tuple) { return unchecked_reason(tuple, document); });
  const std::uint64_t token = layout.token_of(key);
  for (const SharedIndex& index : indexes) {
    if (!index->covers(key)) continue;
    for (const IndexEntry& entry : index->schema->entries_of(key, document))
      entries.rows.push_back(index_row(index->spec.id, key, token, entry));
    const JsonSchema* const json = index->json();
    if (json != nullptr && !json->add_claims(layout, key, document, entries.claims))
      entries.unclaimable = true;
  }
  std::ranges::sort(entries.rows, {}, &RowChange::key);
  std::ranges::sort(entries.claims);
  return entries;
}

KeyEntries entries_in(const SharedIndexes& indexes, const KeyLayout& layout, std::string_view key,
                      std::string_view value) {
  JsonTree document;
  if (!JsonTree::begins_object(value))
    return markers_in(indexes, layout, key, value,
                      [value](const kv::TupleLayout&) { return unchecked_reason(value); });
  if (!document.parse(value)) return {.unclaimable = unique_index_of(indexes, key) != nullptr};
  return entries_in(indexes, layout, key, document);
}

std::size_t index_entry_size(const Part& part) {
  std::size_t size = 0;
  for (const RowChange& row : part.rows) size += logged_size(row) + row.key.size();
  return size;
}

const ShardIndex* unique_index_of(const SharedIndexes& indexes, std::string_view key) {
  for (const SharedIndex& index : indexes)
    if (index->covers(key) && index->is_unique()) return index.get();
  return nullptr;
}

bool any_covers(const SharedIndexes& indexes, std::string_view key) {
  return std::ranges::any_of(indexes,
                             [key](const SharedIndex& index) { return index->covers(key); });
}

}  // namespace ouro::strong
