// Clients that keep a request open on a simulated node: event streams, long polls and lock waiters.
#pragma once

#include "runtime/http.hpp"
#include "tests/node/sim_cluster.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

struct WatchRequest {
  std::string bucket;
  std::string prefix;
  std::optional<Duration> poll_timeout;  ///< Nothing: an event stream.
};

/// A client and what it has been told. Times are those of the simulation.
struct WaitingClient {
  NodeId node{};
  WatchRequest watch{};
  std::string lock_target{}, lease{};  ///< Set for a lock waiter, which has no `watch`.

  std::string cursor{};
  std::set<std::string> delivered{};  ///< Keys.
  std::size_t lock_waits = 0;         ///< Responses that said that it is still queued.
  /// When the first request after the last failure began; nothing between the two.
  std::optional<Instant> open_since{};
  Instant failed_at = Instant::min();  ///< The last retryable error.
  std::string failure{};
  std::string unexpected{};  ///< The last response that was neither a success nor retryable.

  unsigned boot = 0;  ///< Of the process in which it runs.
  bool stopped = false;
  std::weak_ptr<HttpBodySource> stream{};
};

/// Each client stays with its node. It repeats its request, a watch from its cursor, after a pause
/// if it failed, and also after the node has restarted. All stop when this is destroyed.
class WaitingClients {
 public:
  explicit WaitingClients(SimCluster& cluster);
  ~WaitingClients();
  WaitingClients(const WaitingClients&) = delete;
  WaitingClients& operator=(const WaitingClients&) = delete;

  void add_watch(NodeId node, WatchRequest request);
  /// `target` is the path of a lock that another lease holds.
  void add_lock_waiter(NodeId node, std::string target, std::string lease);

  const std::vector<std::shared_ptr<WaitingClient>>& clients() const { return clients_; }

 private:
  void connect_regularly();

  SimCluster& cluster_;
  sim::Life life_;
  std::vector<std::shared_ptr<WaitingClient>> clients_;
};

}  // namespace ouro::node
