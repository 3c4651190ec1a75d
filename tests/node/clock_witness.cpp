#include "tests/node/clock_witness.hpp"

#include "kv/model/time_estimate.hpp"

#include <algorithm>

namespace ouro::node {

using namespace std::chrono_literals;

ClockWitness::ClockWitness(SimCluster& cluster)
    : cluster_(cluster), life_(cluster.scheduler().new_life()) {
  look_regularly();
}

ClockWitness::~ClockWitness() { cluster_.scheduler().kill(life_); }

void ClockWitness::look_regularly() {
  look();
  sim::Scheduler& scheduler = cluster_.scheduler();
  scheduler.add(life_, scheduler.now() + 100ms,
                sim::Scheduler::Handler([this] { look_regularly(); }));
}

void ClockWitness::look() {
  constexpr WallTime harmless = 200'000;
  const Instant now = cluster_.clock().now();
  const WallTime truth = cluster_.clock().wall();
  std::size_t long_faults = 0;
  for (const NodeId machine : cluster_.nodes()) {
    const WallTime wall = cluster_.machine(machine).wall().now();
    if (std::max(wall, truth) - std::min(wall, truth) <= harmless) {
      if (faults_.contains(machine)) faults_[machine].since.reset();
      continue;
    }
    Fault& fault = faults_[machine];
    fault.since = fault.since.value_or(now);
    fault.last_seen = now;
    if (now - *fault.since >= kv::clock_error_max) ++long_faults;
  }
  limits_exceeded_ = limits_exceeded_ || 2 * long_faults >= cluster_.nodes().size();
}

bool ClockWitness::time_was_known(Instant since) {
  look();
  const auto wrong = static_cast<std::size_t>(std::ranges::count_if(
      faults_, [since](const auto& fault) { return fault.second.last_seen >= since - grace; }));
  const bool connected = connected_since_ && *connected_since_ <= since - grace;
  return !limits_exceeded_ && (wrong == 0 || (connected && 2 * wrong < cluster_.nodes().size()));
}

}  // namespace ouro::node
