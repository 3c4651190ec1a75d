// The KeySchema in the descriptions of tables, indexes and streams.
#pragma once

#include "api/http/json_parts.hpp"
#include "cluster/state/tables.hpp"

namespace ouro::api::ddb {

inline Json key_schema_json(const cluster::KeySchema& key) {
  Json elements = Json::array();
  elements.push_back(Json{{"AttributeName", key.partition.name}, {"KeyType", "HASH"}});
  if (key.sort) elements.push_back(Json{{"AttributeName", key.sort->name}, {"KeyType", "RANGE"}});
  return elements;
}

}  // namespace ouro::api::ddb
