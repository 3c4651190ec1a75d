#include "net/os/machine_limits.hpp"

#include "net/os/mounts.hpp"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <thread>
#include <vector>

namespace ouro::net {
namespace {

bool lists_controller(const std::string& list, const std::string& controller) {
  return ("," + list + ",").contains("," + controller + ",");
}

/// The process's group in the hierarchy of a v1 `controller`, or in the v2 hierarchy if that is
/// empty. Lines of /proc/self/cgroup are "id:controllers:path" (cgroups(7)).
std::optional<std::string> own_cgroup(const std::string& root, const std::string& controller) {
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string line; std::getline(file, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    if (lists_controller(line.substr(first + 1, second - first - 1), controller))
      return line.substr(second + 1);
  }
  return std::nullopt;
}

/// The directories of the process's group and of those ancestors that are mounted.
std::vector<std::string> cgroup_directories(const std::string& root,
                                            const std::string& controller) {
  const std::optional<std::string> group = own_cgroup(root, controller);
  if (!group) return {};
  for (const Mount& mount : read_mounts(root)) {
    const bool wanted = controller.empty()
                            ? mount.type == "cgroup2"
                            : mount.type == "cgroup" && lists_controller(mount.options, controller);
    const std::string mounted = mount.subtree == "/" ? "" : mount.subtree;
    if (!wanted || !(*group + "/").starts_with(mounted + "/")) continue;
    const std::string mount_point = root + mount.point;
    std::vector<std::string> directories{mount_point};
    for (std::string below = group->substr(mounted.size()); below.size() > 1;
         below.resize(below.rfind('/')))
      directories.push_back(mount_point + below);
    return directories;
  }
  return {};
}

/// The positive numbers that a file begins with. "max" and -1, which mean no limit, yield none.
std::vector<std::uint64_t> limit_values(const std::string& path) {
  std::ifstream file(path);
  std::vector<std::uint64_t> values;
  for (std::int64_t value = 0; file >> value && value > 0;)
    values.push_back(static_cast<std::uint64_t>(value));
  return values;
}

void apply_cpu_quota(CgroupLimits& limits, std::uint64_t quota, std::uint64_t period) {
  const std::size_t cpus = (quota + period - 1) / period;
  limits.cpus = std::min(limits.cpus.value_or(cpus), cpus);
}

void apply_limit_file(std::optional<std::uint64_t>& limit, const std::string& path) {
  constexpr std::uint64_t unlimited = std::uint64_t{1} << 62;  // v1 writes about 2^63 for none
  const std::vector<std::uint64_t> values = limit_values(path);
  if (values.empty() || values[0] >= unlimited) return;
  limit = std::min(limit.value_or(values[0]), values[0]);
}

}  // namespace

CgroupLimits read_cgroup_limits(const std::string& root) {
  CgroupLimits limits;
  for (const std::string& directory : cgroup_directories(root, "")) {
    const std::vector<std::uint64_t> cpu = limit_values(directory + "/cpu.max");
    if (cpu.size() == 2) apply_cpu_quota(limits, cpu[0], cpu[1]);
    apply_limit_file(limits.memory_bytes, directory + "/memory.max");
    apply_limit_file(limits.memory_bytes, directory + "/memory.high");
    apply_limit_file(limits.tasks, directory + "/pids.max");
  }
  for (const std::string& directory : cgroup_directories(root, "cpu")) {
    const std::vector<std::uint64_t> quota = limit_values(directory + "/cpu.cfs_quota_us");
    const std::vector<std::uint64_t> period = limit_values(directory + "/cpu.cfs_period_us");
    if (!quota.empty() && !period.empty()) apply_cpu_quota(limits, quota[0], period[0]);
  }
  for (const std::string& directory : cgroup_directories(root, "memory"))
    apply_limit_file(limits.memory_bytes, directory + "/memory.limit_in_bytes");
  for (const std::string& directory : cgroup_directories(root, "pids"))
    apply_limit_file(limits.tasks, directory + "/pids.max");
  return limits;
}

std::size_t usable_cpus(const CgroupLimits& limits) {
  std::size_t cpus = std::thread::hardware_concurrency();
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) == 0)
    cpus = static_cast<std::size_t>(CPU_COUNT(&allowed));
  return std::max<std::size_t>(1, std::min(cpus, limits.cpus.value_or(cpus)));
}

}  // namespace ouro::net
