#include "strong/model/index/json_schema.hpp"

#include "base/sha256.hpp"
#include "cluster/state/index_fields.hpp"
#include "strong/model/plan.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// The operand of an `eq` on `path`; empty if the filter has none.
std::string_view equal_operand(const kv::Filter& filter, const kv::JsonPath& path) {
  for (const kv::PathCondition& condition : filter.conditions)
    for (const kv::ScalarTest& test : condition.tests)
      if (condition.path == path && test.op == kv::ScalarTest::Operator::eq)
        return test.operands.front();
  return {};
}

}  // namespace

IndexSpec JsonSchema::spec_of(const cluster::IndexDefinition& definition) {
  return {definition.id, definition.name, definition.prefix, IndexSpec::Kind::json,
          encode_fields(definition)};
}

std::shared_ptr<const JsonSchema> JsonSchema::decode(std::string_view bytes) {
  cluster::IndexDefinition definition;
  if (!decode_fields(bytes, definition) || !cluster::check_index(definition)) return nullptr;
  return std::make_shared<const JsonSchema>(definition);
}

std::vector<IndexEntry> JsonSchema::entries_of(std::string_view key,
                                               const JsonTree& document) const {
  kv::RecordRows found = rows_.rows_of_value(key, document);
  std::vector<IndexEntry> entries;
  entries.reserve(found.rows.size());
  for (kv::IndexRow& row : found.rows) {
    row.key.erase(0, kv::index_prefix_size);
    entries.push_back({std::move(row.key), std::move(row.links)});
  }
  return entries;
}

bool JsonSchema::add_claims(const KeyLayout& layout, std::string_view key, const JsonTree& document,
                            std::vector<std::string>& claims) const {
  const std::optional<std::string_view> partition = rows_.partition_of(key);
  if (!unique() || !partition) return true;
  const auto found = kv::unique_tuples_of(rows_.layout(), document, kv::record_rows_max);
  if (!found) return false;
  for (const std::string& tuple : found->tuples)
    claims.push_back(claim_of(layout, *partition, tuple));
  return true;
}

std::optional<std::string> JsonSchema::claim_of_matches(const KeyLayout& layout,
                                                        std::string_view partition,
                                                        const kv::Filter& filter) const {
  // Different elements may satisfy the conditions, and their combination is not claimed.
  if (!unique() || rows_.layout().per_element) return std::nullopt;
  kv::TupleLayout flat = rows_.layout();
  std::string operands;
  char member = 'a';
  for (kv::IndexedField& field : flat.fields) {
    const std::string_view operand = equal_operand(filter, field.path);
    if (operand.empty()) return std::nullopt;
    field.path = {std::string(1, member++)};
    operands.append(operands.empty() ? "{\"" : ",\"")
        .append(field.path[0])
        .append("\":")
        .append(operand);
  }
  JsonTree document;
  check(document.parse(operands.append("}")));
  const auto found = kv::unique_tuples_of(flat, document, 1);
  if (!found || found->tuples.empty()) return std::nullopt;
  return claim_of(layout, partition, found->tuples.front());
}

std::string JsonSchema::claim_of(const KeyLayout& layout, std::string_view partition,
                                 std::string_view tuple) const {
  std::string value;
  put_sized(value, partition);
  const Sha256Digest digest = sha256(value.append(tuple));
  std::string claim = row_key(RowKind::claim, definition_.id, view_of(digest));
  put_big64(claim, layout.is_partition(partition) ? layout.token_of(partition)
                                                  : load_big64(digest.data()));
  return claim;
}

}  // namespace ouro::strong
