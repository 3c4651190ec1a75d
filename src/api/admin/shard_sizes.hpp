// The sizes of the shards of strong buckets, for plans and the progress of changes.
#pragma once

#include "cluster/planning/shard_moves.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace ouro::api {

struct Services;

/// The bytes in shards, as far as their leaders have reported them.
using ShardSizes = std::map<cluster::ShardName, std::uint64_t>;

/// The buckets of a list of ShardMove or ShardCrossing.
template <class Shards>
std::set<std::string> buckets_of(const Shards& shards) {
  std::set<std::string> buckets;
  for (const auto& shard : shards) buckets.insert(shard.name.bucket);
  return buckets;
}

/// Queries the leaders of the buckets' shards. Omits the sizes that take more than a second.
Task<ShardSizes> measure_shards(const Services& with, std::set<std::string> buckets);

}  // namespace ouro::api
