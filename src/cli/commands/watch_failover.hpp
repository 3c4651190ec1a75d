// The node that `ouro watch` polls, and the one that it moves to after a failure.
#pragma once

#include "cli/connection.hpp"
#include "client/client.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cli {

/// Tries nodes in rounds: each named node in order, then one other member of their cluster. The
/// named nodes come up in every round because they may be a load balancer, behind which the members
/// cannot be reached. With a token, no other members are used. It stays with the cluster that
/// responds first. For one thread.
class WatchFailover {
 public:
  explicit WatchFailover(Connection connection);

  /// The client for the current node.
  client::Client& client() { return client_; }

  /// For each poll. A node of another cluster then responds with wrong_cluster.
  std::pair<std::string, std::string> cluster_header() const;
  /// Stays with the cluster that has responded to a poll, unless it has one already.
  void adopt_cluster(const client::Answer& answer);

  /// Reads the members from the current node, if that is due.
  void discover();

  /// Closes the connection and moves to the next node. True if that begins a new round.
  bool advance();

 private:
  void connect_to(const client::Endpoint& node);
  /// False if the current node does not respond as a member of the cluster.
  bool read_members();

  Connection connection_;
  client::Endpoint node_;
  client::Client client_;
  std::size_t position_ = 0;  // in the round: the index of a named node, or their count
  std::string cluster_id_;    // as in the header Ouro-Cluster
  std::vector<client::Endpoint> members_;  // without the named nodes
  std::size_t next_member_ = 0;
  std::chrono::steady_clock::time_point next_discovery_{};
};

}  // namespace ouro::cli
