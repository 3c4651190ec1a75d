#include "api/http/health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

constexpr double loop_silence_max = 30;  // seconds

std::string loops_problem(const std::vector<double>& silent) {
  for (std::size_t i = 0; i < silent.size(); ++i)
    if (silent[i] > loop_silence_max)
      return fmt::format("event loop {} has been stalled for {:.0f} s", i, silent[i]);
  return {};
}

}  // namespace

std::vector<HealthCheck> liveness_checks(const HealthSigns& signs) {
  return {{"loops", loops_problem(signs.silent_loops)}};
}

std::vector<HealthCheck> readiness_checks(const HealthSigns& signs) {
  std::vector<HealthCheck> checks = liveness_checks(signs);
  checks.push_back({"cluster", signs.knows_cluster ? "" : "it has not joined a cluster yet"});
  checks.push_back({"storage", signs.storage_problem, signs.storage_warning});
  if (HealthCheck& storage = checks.back(); signs.ready_when_full)
    storage.warning.insert(
        0, std::exchange(storage.problem, {}) + (storage.warning.empty() ? "" : "; "));
  checks.push_back({"service", signs.retreat});
  return checks;
}

bool is_well(const std::vector<HealthCheck>& checks) {
  return std::ranges::all_of(checks, &std::string::empty, &HealthCheck::problem);
}

std::string health_text(const std::vector<HealthCheck>& checks) {
  std::string text;
  for (const HealthCheck& check : checks) {
    text += check.problem.empty() ? fmt::format("[+]{} ok\n", check.name)
                                  : fmt::format("[-]{} failed: {}\n", check.name, check.problem);
    if (!check.warning.empty())
      text += fmt::format("[!]{} warning: {}\n", check.name, check.warning);
  }
  return text + (is_well(checks) ? "ok\n" : "failed\n");
}

}  // namespace ouro::api
