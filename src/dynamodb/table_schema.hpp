// The key schemas of the metadata's table definitions, in this layer's types.
#pragma once

#include "cluster/state/tables.hpp"
#include "dynamodb/keys.hpp"

namespace ouro::dynamodb {

inline KeyAttribute attribute_of(const cluster::KeyAttribute& key) {
  if (key.type == cluster::KeyType::string) return {key.name, Type::string};
  return {key.name, key.type == cluster::KeyType::number ? Type::number : Type::binary};
}

inline KeySchema schema_of(const cluster::KeySchema& key) {
  KeySchema schema{attribute_of(key.partition)};
  if (key.sort) schema.sort = attribute_of(*key.sort);
  return schema;
}

}  // namespace ouro::dynamodb
