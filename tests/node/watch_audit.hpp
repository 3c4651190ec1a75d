// Checks that every watch delivers or fails during a fault, and that no lock waiter gets the lock.
#pragma once

#include "tests/node/check_log.hpp"
#include "tests/node/quorum_probes.hpp"
#include "tests/node/waiting_clients.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::node {

/// From the acknowledgement of a write, or from reopening a watch that had failed. A node gives up
/// after 8 s without news, and notices that a little later.
constexpr Duration watch_response_time_max = std::chrono::seconds(12);

/// Writes keys that the watches must deliver. Create it when the fault has just begun. It must not
/// be destroyed while it runs.
///
/// A watch may fail with a retryable error instead, unless its node reaches the quorums of all keys
/// and the fault is older than watch_response_time_max.
class WatchAudit {
 public:
  static constexpr const char* busy_prefix = "busy/";  ///< Written every few seconds.
  static constexpr const char* idle_prefix = "idle/";  ///< Written once.

  WatchAudit(SimCluster& cluster, std::uint64_t seed, CheckLog& log, const QuorumProbes& quorums,
             const WaitingClients& waiting);

  /// Works in the background for `time`.
  void start(Duration time);
  bool running() const { return tasks_ > 0; }

  /// The checks that must apply in a run of many seeds.
  static std::vector<std::string> checks(bool strong);

 private:
  struct Due {
    const WaitingClient* client;
    std::string key;
    Instant acknowledged;
  };
  Task<void> write_regularly(std::string bucket);
  Task<bool> write(std::string bucket, std::string prefix);
  Task<void> audit();
  bool is_decided(const Due& due);
  void verify_responses(const WaitingClient& client);
  std::string kind_of(const WaitingClient& client) const;

  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  CheckLog& log_;
  const QuorumProbes& quorums_;
  const WaitingClients& waiting_;
  Instant began_, end_{};
  std::vector<Due> due_;
  std::uint64_t unique_ = 0;
  unsigned tasks_ = 0;
};

}  // namespace ouro::node
