// The JSON documents of /v1/indexes. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/indexes.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// How far the cluster has built an index.
struct IndexStatus {
  cluster::IndexDefinition definition;
  bool ready = false;
  unsigned percent = 0;
  std::vector<std::string> waiting_for{};     ///< Names of nodes, or such as "shard 3".
  bool oversized = false;                     ///< Some keys exceed the limits of the index.
  std::vector<std::string> oversized_keys{};  ///< The first of them, if the caller may list keys.
  std::string bucket{};                       ///< Only in the list of all buckets' indexes.
  bool failed = false;                        ///< A unique index could not be built.
  std::vector<std::string> duplicates{};      ///< The keys that made it fail.
  bool unchecked = false;  ///< A unique index cannot check the values of some keys.
  std::vector<std::string> unchecked_keys{};  ///< Like `oversized_keys`.
};

/// The body of a PUT. Problem: bad_body.
Checked<cluster::IndexDefinition> parse_index(std::string_view name, std::string_view body);

std::string index_json(const IndexStatus& index);
std::string indexes_json(const std::vector<IndexStatus>& indexes);

/// An array of the definitions alone.
std::string index_definitions_json(cluster::IndexDefinitions indexes);

}  // namespace ouro::api
