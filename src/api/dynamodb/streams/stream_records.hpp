// The response of GetRecords. Pure.
#pragma once

#include "api/dynamodb/api_error.hpp"
#include "api/dynamodb/streams/stream_names.hpp"

#include <optional>
#include <string>
#include <vector>

namespace ouro::api::ddb {

/// Fails with a 500 if a key or an image that the view needs is not an item's.
[[nodiscard]] Expected<std::string> stream_records_json(
    const cluster::TableDefinition& table, StreamShard shard,
    const std::vector<strong::StreamRecord>& records, const std::optional<ShardIterator>& next);

}  // namespace ouro::api::ddb
