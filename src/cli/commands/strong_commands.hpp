// The commands for strong buckets.
#pragma once

#include "cli/commands/command_set.hpp"

namespace ouro::cli {

/// `ouro txn`, `ouro lease` and `ouro lock`.
void add_strong_commands(CLI::App& app, Chosen& chosen);

/// `ouro bucket shards` and `ouro bucket recover`.
void add_shard_commands(CLI::App& bucket, Chosen& chosen);

}  // namespace ouro::cli
