#include "bench/serve/core_waits.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <filesystem>
#include <system_error>

namespace ouro::bench {
namespace {

/// The first event loop runs on the main thread.
std::string thread_kind(const std::filesystem::path& task, pid_t process) {
  if (task.filename() == std::to_string(process)) return "loop-0";
  std::string name;
  std::ifstream(task / "comm") >> name;
  if (!name.starts_with("loop-")) name.erase(name.find_last_not_of("-0123456789") + 1);
  return name;
}

Figures unused_core_seconds() {
  constexpr std::size_t idle = 3, iowait = 4, steal = 7;
  std::ifstream file("/proc/stat");
  std::string label;
  std::array<double, steal + 1> ticks{};
  file >> label;
  for (double& field : ticks) file >> field;
  const auto per_second = static_cast<double>(::sysconf(_SC_CLK_TCK));
  return {{"machine/idle", (ticks[idle] + ticks[iowait]) / per_second},
          {"machine/stolen", ticks[steal] / per_second}};
}

}  // namespace

CoreWaits::CoreWaits(const std::vector<pid_t>& nodes) {
  threads_.push_back({"generator", std::ifstream("/proc/thread-self/schedstat")});
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string node = "n" + std::to_string(i + 1) + "/";
    const std::string tasks = "/proc/" + std::to_string(nodes[i]) + "/task";
    std::error_code exited;  // its requests then fail
    for (const auto& task : std::filesystem::directory_iterator(tasks, exited))
      threads_.push_back(
          {node + thread_kind(task, nodes[i]), std::ifstream(task.path() / "schedstat")});
  }
}

void CoreWaits::sample(double now) {
  constexpr double period = 0.025;
  if (!times_.empty() && now < times_.back() + period) return;
  Figures totals = unused_core_seconds();
  for (Thread& thread : threads_) {
    // A thread that has ended keeps its last values.
    thread.schedstat.seekg(0) >> thread.running_ns >> thread.waiting_ns;
    totals[thread.name + "/running"] += thread.running_ns / 1e9;
    totals[thread.name + "/waiting"] += thread.waiting_ns / 1e9;
  }
  times_.push_back(now);
  for (const auto& [name, total] : totals) totals_[name].push_back(total);
}

double CoreWaits::value_at(const std::vector<double>& series, double time) const {
  const auto next =
      static_cast<std::size_t>(std::ranges::upper_bound(times_, time) - times_.begin());
  if (next == 0) return series.front();
  if (next == times_.size()) return series.back();
  return std::lerp(series[next - 1], series[next],
                   (time - times_[next - 1]) / (times_[next] - times_[next - 1]));
}

Figures CoreWaits::shares(std::span<const Interval> intervals) const {
  double length = 0;
  for (const auto& [begin, end] : intervals) length += end - begin;
  Figures found;
  for (const auto& [name, series] : totals_)
    for (const auto& [begin, end] : intervals)
      found[name] += (value_at(series, end) - value_at(series, begin)) / length;
  return found;
}

double longest_loop_wait(const Figures& shares) {
  double longest = 0;
  for (const auto& [name, share] : shares)
    if (name.contains("/loop-") && name.ends_with("/waiting")) longest = std::max(longest, share);
  return longest;
}

}  // namespace ouro::bench
