// What `ouro cluster lost` does before it declares nodes lost.
#pragma once

#include "cli/commands/cluster_commands.hpp"
#include "client/client.hpp"

namespace ouro::cli {

/// Warns of the shards that would lose their majority. Then, on a terminal and without --yes, asks
/// for confirmation. Returns whether to go on.
bool confirm_lost(const ClusterCommand& command, client::Client& client);

}  // namespace ouro::cli
