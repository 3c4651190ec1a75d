// Repeats a request on other nodes until one responds, without blocking the caller.
#pragma once

#include "cli/connection.hpp"
#include "client/client.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {

/// Time since boot. Unlike the steady clock it includes the time that the machine was suspended.
using Uptime = std::chrono::milliseconds;
Uptime uptime();

/// For requests that are safe to repeat. Each attempt has its own thread and connection, so one
/// that hangs delays nothing; when it ends, the process gets SIGUSR1, which must be blocked. The
/// threads are detached: leave the process with end_process().
class RetriedRequest {
 public:
  struct Plan {
    std::string method;
    std::string target;
    std::string body;
    Uptime hedge_after;  ///< A silent attempt is joined by one on the next node after this time.
    Uptime timeout;      ///< Of each attempt.
  };
  struct Response {
    client::Answer answer;
    Uptime sent;  ///< When the attempt began.
    std::size_t node;
  };

  RetriedRequest(Connection connection, std::size_t first_node, Plan plan);

  /// Starts an attempt if one is due. Returns the first response that a retry would not change.
  std::optional<Response> poll();
  /// When poll() will start the next attempt.
  Uptime next_attempt() const { return next_attempt_; }

  std::size_t attempts() const { return started_; }
  /// Whether no node has accepted a connection, after each was tried.
  bool is_unreachable() const {
    return refused_ == started_ && refused_ >= connection_.nodes.size();
  }
  const Result<client::Answer>& last_failure() const { return last_failure_; }

 private:
  struct Attempt;
  void start_attempt();

  Connection connection_;
  std::size_t first_node_;
  Plan plan_;
  std::vector<std::shared_ptr<Attempt>> running_;
  std::size_t started_ = 0;
  std::size_t refused_ = 0;
  Uptime next_attempt_{};
  Result<client::Answer> last_failure_ = Error{ErrorCode::timeout, "no node responded in time"};
};

}  // namespace ouro::cli
