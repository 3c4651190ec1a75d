// What the checks of a random run found, and how often each of them applied.
#pragma once

#include "runtime/clock.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace ouro::node {

/// By the name of the check. A check that never applied proves nothing.
struct CheckCounts {
  std::map<std::string, std::size_t> applied;

  std::size_t of(const std::string& name) const {
    const auto found = applied.find(name);
    return found == applied.end() ? 0 : found->second;
  }

  CheckCounts& operator+=(const CheckCounts& more) {
    for (const auto& [name, count] : more.applied) applied[name] += count;
    return *this;
  }

  /// A line for each of `names` that never applied.
  std::string missing(const std::vector<std::string>& names) const {
    std::string text;
    for (const std::string& name : names)
      if (of(name) == 0) text.append("never applied: ").append(name).append("\n");
    return text;
  }

  std::string summary() const {
    std::string text;
    for (const auto& [name, count] : applied)
      text.append(name).append(": ").append(std::to_string(count)).append("\n");
    return text;
  }
};

/// The time since the simulation began, as in the log of the nemesis.
inline std::string simulated_time(Instant instant) {
  return std::to_string(instant.time_since_epoch() / std::chrono::milliseconds(1)) + " ms";
}

class CheckLog {
 public:
  explicit CheckLog(const Clock& clock) : clock_(clock) {}

  void count(const std::string& name) { ++counts_.applied[name]; }
  /// Keeps the first two violations of each check.
  void report(const std::string& name, const std::string& detail) {
    if (++reported_[name] > 2) return;
    violations_.push_back(simulated_time(clock_.now()) + ": violated \"" + name + "\": " + detail);
  }
  /// Counts the check, and reports it unless it `holds`.
  void expect(bool holds, const std::string& name, const std::string& detail) {
    count(name);
    if (!holds) report(name, detail);
  }

  const CheckCounts& counts() const { return counts_; }
  const std::vector<std::string>& violations() const { return violations_; }

 private:
  const Clock& clock_;
  CheckCounts counts_;
  std::map<std::string, std::size_t> reported_;
  std::vector<std::string> violations_;
};

}  // namespace ouro::node
