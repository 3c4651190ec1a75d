// The attributes that a secondary index shows. Its rows only point to items, so its projection
// applies when they are read. Pure.
#pragma once

#include "cluster/state/tables.hpp"
#include "dynamodb/value.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

namespace ouro::api::ddb {

inline bool is_projected(const cluster::TableDefinition& table, const cluster::TableIndex& index,
                         std::string_view attribute) {
  const auto is_in = [attribute](const cluster::KeySchema& key) {
    return attribute == key.partition.name || (key.sort && attribute == key.sort->name);
  };
  return index.projection == cluster::ProjectionType::all || is_in(table.key) || is_in(index.key) ||
         std::ranges::find(index.included, attribute) != index.included.end();
}

inline dynamodb::Item index_entry(const cluster::TableDefinition& table,
                                  const cluster::TableIndex& index, dynamodb::Item item) {
  std::erase_if(item, [&](const dynamodb::Attribute& attribute) {
    return !is_projected(table, index, attribute.name);
  });
  return item;
}

}  // namespace ouro::api::ddb
