// Checks of a random run with regions: where data is stored, and what watches deliver.
#pragma once

#include "tests/node/check_log.hpp"
#include "tests/node/sim_cluster.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

/// Writes through all nodes to two buckets, which the caller creates:
///
///  - `pinned` is in one region. Its values must never be on a disk of another.
///  - `watched` is followed by one client in each region. Each must receive every acknowledged
///    write, unless it is told to resync after the write began.
///
/// It also checks that each hint is in the region of its target.
class RegionAudit {
 public:
  static constexpr const char* pinned_bucket = "pinned";
  static constexpr const char* watched_bucket = "watched";

  RegionAudit(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
      : cluster_(cluster), random_(seed), log_(log) {}

  /// Works in the background for `time`. It must not be destroyed while it runs.
  void start(std::string pinned_region, Duration time);
  [[nodiscard]] bool running() const { return tasks_ > 0; }
  /// The cluster must be whole.
  void verify_watches();
  /// Stops all nodes, which must have handed over their former arcs. Each key on a disk must belong
  /// to a replica.
  void verify_disks();

  /// The checks that must apply in a run of many seeds.
  static std::vector<std::string> checks();

 private:
  struct Follower {
    std::string cursor = "now";
    Instant complete_since = Instant::max();  ///< It must receive the writes that begin later.
    std::set<std::string> keys{};
  };

  Task<void> write_regularly();
  Task<void> write(std::string bucket, std::string key);
  Task<void> inspect_regularly();
  Task<void> inspect_hints(NodeId at);
  void inspect_files();
  Task<void> follow(std::string region);
  Task<void> poll(std::string region);
  [[nodiscard]] std::string undelivered(const Follower& follower) const;
  std::optional<NodeId> some_node(const std::string& region);
  Task<void> pause(std::uint64_t milliseconds_max);

  SimCluster& cluster_;
  SeededRandom random_;
  CheckLog& log_;
  std::string pinned_region_;
  Instant end_{};
  unsigned tasks_ = 0;
  std::map<std::string, Instant> acknowledged_;  // watched keys, and when their writes began
  std::map<std::string, Follower> followers_;    // by region
};

}  // namespace ouro::node
