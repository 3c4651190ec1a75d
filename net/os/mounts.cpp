#include "net/os/mounts.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <system_error>

namespace ouro::net {

// Lines are "id parent device root mount-point ... - type source options" (proc(5)).
std::vector<Mount> read_mounts(const std::string& root) {
  constexpr std::size_t fields_min = 10;
  std::vector<Mount> mounts;
  std::ifstream file(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    const std::vector<std::string> fields(std::istream_iterator<std::string>{words}, {});
    if (fields.size() >= fields_min)
      mounts.push_back({fields[3], fields[4], fields[fields.size() - 3], fields.back()});
  }
  return mounts;
}

bool is_in_private_tmp(const std::string& path) {
  std::error_code error;  // reported when the path is opened
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  const std::string real = std::filesystem::weakly_canonical(absolute, error).string() + "/";
  Mount innermost;
  for (const Mount& mount : read_mounts())
    if (real.starts_with(mount.point + "/") && mount.point.size() >= innermost.point.size())
      innermost = mount;
  return innermost.subtree.contains("/systemd-private-");
}

}  // namespace ouro::net
