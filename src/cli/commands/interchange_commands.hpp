// `ouro export` and `ouro import`.
#pragma once

#include "cli/commands/command_set.hpp"

namespace ouro::cli {

void add_export(CLI::App& app, Chosen& chosen);
void add_import(CLI::App& app, Chosen& chosen);

}  // namespace ouro::cli
