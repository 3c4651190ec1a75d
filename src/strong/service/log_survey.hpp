// Asks the current shards of a bucket about their change logs. Each starts again after a split.
#pragma once

#include "strong/model/cursors.hpp"
#include "strong/service/shard_client.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace ouro::strong {

/// By the shard's number.
using ShardPolls = std::map<std::uint32_t, Events>;

/// Sends `request`, which has no `after`, to the shards that may have keys with `prefix`.
Task<Outcome<ShardPolls>> poll_shards(ShardClient& client, BucketRoute route, std::string prefix,
                                      PollCall request, Instant deadline);

/// Gives `cursor` the splits and positions that precede all changes from Cursor::from on.
Task<Outcome<void>> seek_cursor(ShardClient& client, BucketRoute route, std::string prefix,
                                Cursor& cursor, Instant deadline);

/// As Service::history().
Task<Outcome<std::map<std::uint32_t, ShardHistory>>> survey_history(ShardClient& client,
                                                                    std::string bucket,
                                                                    Instant deadline);

}  // namespace ouro::strong
