// `ouro backup create|list|verify|restore|prune`.
#pragma once

#include "cli/commands/command_set.hpp"

namespace ouro::cli {

void add_backup(CLI::App& app, Chosen& chosen);

}  // namespace ouro::cli
