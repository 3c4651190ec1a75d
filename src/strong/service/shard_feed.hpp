// Follows the changes of a strong bucket by polling its shards.
#pragma once

#include "strong/service.hpp"
#include "strong/service/shard_client.hpp"

#include <memory>
#include <string>

namespace ouro::strong {

/// As Service::watch(). The client outlives the feed.
Task<Outcome<std::unique_ptr<Feed>>> open_feed(ShardClient& client, BucketRoute route,
                                               std::string prefix, std::string since,
                                               Instant deadline);

}  // namespace ouro::strong
