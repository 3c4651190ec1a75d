// Clusters of Garage, MongoDB, Valkey and Kvrocks with the durability of Ouro's defaults.
#pragma once

#include "bench/serve/servers.hpp"

#include <vector>

namespace ouro::bench {

/// Those whose programs are on the PATH. Each has three nodes on the loopback interface, and
/// acknowledges a write once two have synced it.
std::vector<Server> replicated_peers(unsigned mongodb_cache_mib = 512);

}  // namespace ouro::bench
