// Compares the machines' clocks with true time, to tell which promises about time apply.
#pragma once

#include "tests/node/sim_cluster.hpp"

#include <chrono>
#include <map>
#include <optional>

namespace ouro::node {

/// Watches from its construction to its destruction, whatever causes the faults.
class ClockWitness {
 public:
  /// How long nodes may take to notice that a clock was set right, in a network with faults.
  static constexpr Duration grace = std::chrono::seconds(12);

  explicit ClockWitness(SimCluster& cluster);
  ~ClockWitness();
  ClockWitness(const ClockWitness&) = delete;
  ClockWitness& operator=(const ClockWitness&) = delete;

  /// From now on every node hears all others, so that it can outvote a wrong minority.
  void expect_connected() { connected_since_ = cluster_.clock().now(); }

  /// Whether every node had to know the right time during all of the interval from `since` to now.
  bool time_was_known(Instant since);
  /// Whether half of the clocks or more were ever wrong for two minutes: nothing is promised then.
  bool limits_exceeded() const { return limits_exceeded_; }

 private:
  struct Fault {
    std::optional<Instant> since;  ///< While the clock is wrong.
    Instant last_seen{};
  };
  void look();
  void look_regularly();

  SimCluster& cluster_;
  sim::Life life_;
  std::map<NodeId, Fault> faults_;
  std::optional<Instant> connected_since_;
  bool limits_exceeded_ = false;
};

}  // namespace ouro::node
