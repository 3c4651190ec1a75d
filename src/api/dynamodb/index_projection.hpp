// The attributes that a secondary index shows. Its rows only point to items, so its projection
// applies when they are read. Pure.
#pragma once

#include "cluster/state/tables.hpp"
#include "dynamodb/keys.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api::ddb {

inline bool is_projected(const cluster::TableDefinition& table, const cluster::TableIndex& index,
                         std::string_view attribute) {
  return index.projection == cluster::ProjectionType::all ||
         dynamodb::is_key(table.key, attribute) || dynamodb::is_key(index.key, attribute) ||
         std::ranges::find(index.included, attribute) != index.included.end();
}

/// Those for which is_projected() holds. Empty if it holds for all.
inline std::vector<std::string> projected_attributes(const cluster::TableDefinition& table,
                                                     const cluster::TableIndex& index) {
  if (index.projection == cluster::ProjectionType::all) return {};
  std::vector<std::string> names = index.included;
  for (const cluster::KeySchema* const key : {&table.key, &index.key})
    for (const cluster::KeyAttribute& attribute : key->attributes) names.push_back(attribute.name);
  return names;
}

inline dynamodb::Item index_entry(const cluster::TableDefinition& table,
                                  const cluster::TableIndex& index, dynamodb::Item item) {
  std::erase_if(item, [&](const dynamodb::Attribute& attribute) {
    return !is_projected(table, index, attribute.name);
  });
  return item;
}

/// The entry of a keys-only index at `position`, which ends with the item's `key`. Nothing if they
/// are malformed.
inline std::optional<dynamodb::Item> entry_at(const cluster::TableDefinition& table,
                                              const cluster::TableIndex& index,
                                              std::string_view position, std::string_view key) {
  if (!position.ends_with(key)) return std::nullopt;
  position.remove_suffix(key.size());
  std::optional<dynamodb::Item> entry = dynamodb::decode_key(table.name, table.key, key);
  const std::optional<dynamodb::Item> index_key = dynamodb::decode_term(index.key, position);
  if (!entry || !index_key) return std::nullopt;
  dynamodb::copy_key_attributes(index.key, *index_key, *entry);
  return entry;
}

}  // namespace ouro::api::ddb
