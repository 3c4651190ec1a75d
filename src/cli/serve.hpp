// `ouro serve`: one node, until it is told to stop.
#pragma once

#include "base/result.hpp"
#include "cli/command_line.hpp"
#include "cli/config.hpp"

#include <functional>
#include <optional>
#include <string>

namespace ouro::cli {

/// Runs the node and returns the exit code.
int run_serve(const ServeCommand& command);

/// The value of a variable, empty if it is not set.
using Environment = std::function<std::string(const std::string&)>;
using FileExists = std::function<bool(const std::string& path)>;

/// What the node runs with: the configuration file's text, if one was named, then the environment,
/// then the flags; the later wins. What names neither nodes nor members to join is a cluster of one
/// node (unless its directory belongs to a cluster already, which the node finds out). Errors:
/// denied for an address that others can reach, unless it is secured or `insecure`;
/// invalid_argument for one that cannot be connected to.
Result<Config> settle_config(
    const ServeCommand& command, const std::optional<std::string>& file,
    const Environment& environment = [](const std::string&) { return std::string(); },
    const FileExists& file_exists = [](const std::string&) { return false; });

/// The same with the file that the command names and the environment of the process.
Result<Config> read_config(const ServeCommand& command);

}  // namespace ouro::cli
