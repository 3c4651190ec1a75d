// Queries, scans and the status of indexes, made from the responses of a bucket's shards.
#pragma once

#include "kv/model/index/query.hpp"
#include "strong/service.hpp"
#include "strong/service/shard_client.hpp"

#include <cstdint>
#include <vector>

namespace ouro::strong {

// These implement the methods of Service.

Task<Outcome<kv::QueryPage>> query_index(ShardClient& client, Target target, IndexQuery query);
Task<Outcome<IndexListing>> scan_index_rows(ShardClient& client, Target target, IndexScan scan);
Task<Outcome<std::vector<IndexProgress>>> survey_indexes(ShardClient& client, Target target,
                                                         std::vector<std::uint64_t> indexes);

}  // namespace ouro::strong
