// Checks a data directory and makes it private before a node opens it.
#pragma once

#include "base/result.hpp"

#include <string>
#include <vector>

namespace ouro::server {

/// Fails if systemd deletes `directory` when the service stops. An empty path passes.
Status check_outlives_service(const std::string& directory);

/// Volume managers create the directory with mode 0755, or add group bits to every file at each
/// mount. This removes group and other permissions from the node's entries, and from `directory`
/// itself if this user owns it and it holds nothing else. Anything that is not the node's is left
/// unchanged. Returns a warning for each thing that stays open; none if the directory is missing.
/// Errors: denied if `data` or `meta` is a symbolic link; io if the directory cannot be listed.
Result<std::vector<std::string>> restrict_data_directory(const std::string& directory);

}  // namespace ouro::server
