// Security in the main random simulations: node keys, bans, roles and tokens.
#pragma once

#include "tests/node/access_workload.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

struct SecurityCounts {
  std::size_t renewals = 0;
  std::size_t banned_joins = 0;  ///< Attempts.
  std::size_t served = 0, unauthenticated = 0, forbidden = 0;

  SecurityCounts& operator+=(const SecurityCounts& more);
};

/// For half the seeds, every node has a TLS key and checks tokens; clients without one are still
/// served. Keys are renewed at random, an extra machine tries to join with the keys of removed and
/// lost nodes, and an AccessWorkload runs. For the others it does nothing.
///
/// Must outlive the cluster.
class SecurityWorkload {
 public:
  /// Changes `options`, from which the cluster is then made.
  SecurityWorkload(std::uint64_t seed, SimClusterOptions& options);

  /// Works in the background for `time`.
  void start(SimCluster& cluster, Duration time);
  /// After healing: returns what is wrong. If a key is banned, the extra machine joins with a new
  /// one.
  std::vector<std::string> verify();

  SecurityCounts counts() const;

 private:
  Task<void> change_access(Instant end);
  Task<void> change_keys(Instant end);
  void spawn(Task<void> task);
  void renew(NodeId machine);
  /// Notes the keys that any node holds to be banned.
  void observe_bans();
  /// Starts the extra machine with an empty directory and `key`.
  void start_joiner(const std::string& key);
  void verify_recorded_keys();
  void verify_bans();

  const bool enabled_;
  SeededRandom random_;
  std::map<NodeId, std::string> keys_;  // by machine
  std::map<NodeId, std::unique_ptr<World>> worlds_;
  SimCluster* cluster_ = nullptr;
  std::optional<AccessWorkload> access_;
  std::set<std::string> banned_;
  NodeId joiner_{};
  unsigned tasks_ = 0;
  std::size_t keys_issued_ = 0;
  SecurityCounts counts_;
  std::vector<std::string> wrong_;
};

}  // namespace ouro::node
