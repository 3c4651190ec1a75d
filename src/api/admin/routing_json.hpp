// The table with which a client sends a request straight to the nodes that have its key.
#pragma once

#include "cluster/state/view.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// Divides the tokens into equal ranges, and lists the replicas of each with the coordinator or the
/// preferred shard leader first. It has no arc or shard numbers, so a shard may span several ranges
/// and clients do not depend on how shards are numbered. It reveals the cluster's hash seed.
std::string routing_table_json(const cluster::View& view, std::string_view bucket);

}  // namespace ouro::api
