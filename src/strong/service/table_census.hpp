// Asks all shards of a bucket about its tables.
#pragma once

#include "strong/service.hpp"
#include "strong/service/shard_client.hpp"

namespace ouro::strong {

/// Service::survey_tables().
Task<TableSurvey> take_table_census(ShardClient& client, Target target);

}  // namespace ouro::strong
