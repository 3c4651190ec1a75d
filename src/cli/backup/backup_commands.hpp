// `ouro backup create|list|verify|restore|prune`.
#pragma once

#include "backup/cluster.hpp"
#include "cli/commands/command_set.hpp"

namespace ouro::cli {

void add_backup(CLI::App& app, Chosen& chosen);

/// Fails at once for a wrong address or token. See make_http_cluster() for `follows_rebuild`.
Result<std::unique_ptr<backup::Cluster>> backup_cluster(const Reach& reach,
                                                        bool follows_rebuild = false);

}  // namespace ouro::cli
