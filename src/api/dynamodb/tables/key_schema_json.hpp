// The KeySchema in the descriptions of tables, indexes and streams.
#pragma once

#include "api/http/json_parts.hpp"
#include "cluster/state/tables.hpp"

namespace ouro::api::ddb {

inline Json key_schema_json(const cluster::KeySchema& key) {
  Json elements = Json::array();
  for (const cluster::KeyAttribute& attribute : key.attributes) {
    const char* const type = elements.size() < key.partition_count ? "HASH" : "RANGE";
    elements.push_back(Json{{"AttributeName", attribute.name}, {"KeyType", type}});
  }
  return elements;
}

}  // namespace ouro::api::ddb
