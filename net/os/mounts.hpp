// The file systems that this process sees.
#pragma once

#include <string>
#include <vector>

namespace ouro::net {

struct Mount {
  std::string subtree;  ///< The directory of the file system that appears at `point`.
  std::string point, type, options;
};

/// In the order of mounting. `root` is prepended to /proc, for tests. Skips malformed lines.
std::vector<Mount> read_mounts(const std::string& root = "");

/// Whether `path` is in a directory of systemd's PrivateTmp=, which is deleted when the service
/// stops. The path need not exist.
bool is_in_private_tmp(const std::string& path);

}  // namespace ouro::net
