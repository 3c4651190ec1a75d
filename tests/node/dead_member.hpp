// A fault of the random runs: one member of a large cluster is dead throughout the workload.
#pragma once

#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

class DeadMember {
 public:
  /// Kills a member once all serve.
  DeadMember(SimCluster& cluster, std::uint64_t seed);

  [[nodiscard]] NodeId id() const { return dead_; }
  /// After the other faults have healed: writes, scans and a quorum sync must succeed without it.
  /// Then restarts it, so that the other checkers can compare all replicas.
  void check_progress();
  /// When all nodes are stopped: runs the others past the retention of deletes. Deleted counters
  /// must leave no record in the arcs that it does not hold, and keep theirs in those that it does.
  /// Returns what both checks have found wrong.
  std::vector<std::string> finish();

 private:
  template <class T>
  std::optional<T> run(Task<std::optional<T>> task) {
    auto result =
        sim::run(cluster_.scheduler(), sim::outside, std::move(task), std::chrono::minutes(1));
    if (!result) return std::nullopt;
    return *std::move(result);
  }
  void expect(bool holds, const std::string& what);
  void wait_for_others();
  NodeId survivor();
  /// Returns the data keys, and whether the dead member holds each.
  std::map<std::string, bool> add_and_delete_counters();

  SimCluster& cluster_;
  SeededRandom random_;
  NodeId dead_;
  std::vector<std::string> wrong_;
};

}  // namespace ouro::node
