// Asks the shards of a bucket about its tables and their streams.
#pragma once

#include "strong/service.hpp"
#include "strong/service/shard_client.hpp"

namespace ouro::strong {

/// Service::survey_tables().
Task<TableSurvey> take_table_census(ShardClient& client, Target target);
/// Service::read_stream().
Task<Outcome<std::vector<StreamPage>>> read_stream_pages(ShardClient& client, Target target,
                                                         std::vector<unsigned> shards,
                                                         StreamCall request);

}  // namespace ouro::strong
