// The commands for strong buckets.
#pragma once

#include "cli/command_line.hpp"
#include "cli/commands/command_set.hpp"

namespace ouro::cli {

/// `ouro add`, `ouro txn`, `ouro lease` and `ouro lock`.
void add_strong_commands(CLI::App& app, Chosen& chosen);

/// `ouro bucket shards` and `ouro bucket recover`.
void add_shard_commands(CLI::App& bucket, Chosen& chosen);

/// --if-match and --fence; if it `puts`, also --if-absent and --lease.
void add_write_conditions(CLI::App& command, KeyCommand& key, bool puts);

}  // namespace ouro::cli
