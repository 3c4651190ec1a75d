// Sends REST requests to the nodes of a simulated cluster.
#pragma once

#include "runtime/http.hpp"
#include "tests/consistency/transport.hpp"
#include "tests/node/sim_cluster.hpp"

namespace ouro::node {

/// Does what a connection does. Runs on the handler's loop, whose clock is `clock`.
Task<HttpResponse> answer_rest(HttpHandler& handler, const Clock& clock,
                               consistency::RestRequest sent);

/// For use outside of all machines. Node number i is the machine cluster.nodes()[i].
class SimTransport final : public consistency::Transport {
 public:
  explicit SimTransport(SimCluster& cluster) : cluster_(cluster) {}

  Task<consistency::RestResponse> send(std::uint64_t node,
                                       consistency::RestRequest request) override;
  Task<void> delay(Duration time) override;
  Duration elapsed() const override { return cluster_.clock().now().time_since_epoch(); }

  /// Runs the simulation until send() has ended, which must take less than two minutes.
  consistency::RestResponse ask(std::uint64_t node, consistency::RestRequest request);
  /// Runs the simulation until `task` has ended, which must take less than an hour.
  void complete(Task<void> task);
  /// Has a value once its task has ended.
  using Running = std::shared_ptr<const std::optional<bool>>;
  /// The two halves of complete(), for a task that overlaps others.
  Running start(Task<void> task);
  void await(const Running& running);
  /// Requests that got no response, or one of 500 and above.
  std::size_t failures() const { return failures_; }

 private:
  SimCluster& cluster_;
  std::size_t sent_ = 0;
  std::size_t failures_ = 0;
};

}  // namespace ouro::node
