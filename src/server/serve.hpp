// `ouro serve`: one node, until it is told to stop.
#pragma once

#include "base/result.hpp"
#include "server/config.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ouro::server {

struct ServeCommand {
  std::optional<std::string> config;
  /// What flags say, by the names of the settings (server/settings.hpp), as the environment would.
  std::map<std::string, std::string, std::less<>> settings;
};

/// Runs a node with `config`, which read_config() made of `command`; a reload reads it again.
/// Returns EXIT_SUCCESS or EXIT_FAILURE, unless it ends the process with one of them.
int run_node(const ServeCommand& command, const Config& config);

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

}  // namespace ouro::server
