// Which flags does `ouro serve` have? One for every setting of server/settings.hpp.
#pragma once

#include "server/serve.hpp"

#include <CLI/CLI.hpp>

namespace ouro::cli {

/// --config and the settings, which are written to `serve`: that must outlive the parsing.
void add_settings(CLI::App& command, server::ServeCommand& serve);

}  // namespace ouro::cli
