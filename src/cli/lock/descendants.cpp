#include "cli/lock/descendants.hpp"

#include "base/text.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/prctl.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <vector>

namespace ouro::cli {
namespace {

/// The processes that run, by their parents.
std::multimap<Pid, Pid> read_process_tree() {
  namespace fs = std::filesystem;
  std::multimap<Pid, Pid> children;
  std::error_code error;
  // The /proc of another PID namespace has other numbers.
  if (fs::read_symlink("/proc/self", error) != std::to_string(own_pid())) return children;
  for (fs::directory_iterator at("/proc", error), end; !error && at != end; at.increment(error)) {
    const std::optional<Pid> pid = parse_integer<Pid>(at->path().filename().string());
    if (!pid) continue;
    std::ifstream file(at->path() / "stat");
    std::string stat;
    std::getline(file, stat, '\0');
    // "PID (NAME) STATE PARENT ...", where the name can hold any character. See proc(5).
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    std::string state, skipped;
    Pid parent = 0;
    int threads = 0;
    fields >> state >> parent;
    for (int field = 5; field < 20; ++field) fields >> skipped;
    // A process whose first thread has exited looks like a zombie.
    if (fields >> threads && (state != "Z" || threads > 1)) children.emplace(parent, *pid);
  }
  return children;
}

}  // namespace

void adopt_orphans() { prctl(PR_SET_CHILD_SUBREAPER, 1); }

std::set<Pid> descendants(const std::set<Pid>& spared) {
  const std::multimap<Pid, Pid> children = read_process_tree();
  std::set<Pid> found;
  for (std::vector<Pid> parents{own_pid()}; !parents.empty();) {
    auto [child, end] = children.equal_range(parents.back());
    parents.pop_back();
    for (; child != end; ++child)
      if (!spared.contains(child->second) && found.insert(child->second).second)
        parents.push_back(child->second);
  }
  return found;
}

void kill_descendants(const std::set<Pid>& spared) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  // A reading misses a process whose parent exits meanwhile, so it takes two empty ones in a row.
  for (int empty = 0; empty < 2; pause_for(std::chrono::milliseconds(5))) {
    const std::set<Pid> left = descendants(spared);
    empty = left.empty() ? empty + 1 : 0;
    for (const Pid pid : left) kill_now(pid);
    if (!left.empty() && std::chrono::steady_clock::now() > end)
      return say(fmt::format("warning: cannot end these processes: {}", fmt::join(left, ", ")));
  }
}

}  // namespace ouro::cli
