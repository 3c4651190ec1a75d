// What `ouro cluster lost` does before it declares nodes lost.
#pragma once

#include "cli/commands/cluster_commands.hpp"
#include "client/client.hpp"

#include <optional>

namespace ouro::cli {

/// Warns of the shards that would lose their majority. For a region, also reports what would be
/// lost, and requires --accept-data-loss. Then, on a terminal and without --yes, asks for
/// confirmation. Returns the exit code if the command must not go on.
std::optional<int> refused_to_lose(const ClusterCommand& command, client::Client& client);

}  // namespace ouro::cli
