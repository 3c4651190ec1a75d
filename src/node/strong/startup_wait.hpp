// Decides for how long a node that has started is not ready because its shard replicas lag.
#pragma once

#include "api/http/node_fault.hpp"
#include "runtime/clock.hpp"
#include "strong/admin.hpp"
#include "strong/report.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace ouro::node {

/// A rolling restart stops the next node once this one is ready, so its replicas must be able to
/// acknowledge writes by then. Each reason to wait is bounded. Pure.
class StartupWait {
 public:
  /// Covers connecting to the peers, and one election.
  static constexpr Duration leaderless_max = std::chrono::seconds(3);
  /// Without any part of a snapshot arriving.
  static constexpr Duration stall_max = std::chrono::seconds(60);
  static constexpr Duration total_max = std::chrono::hours(1);

  explicit StartupWait(Instant started) : started_(started), progressed_(started) {}

  /// The fault to report until the first survey has ended.
  static api::NodeFault initial_fault();
  /// The fault that fails /readyz; nothing once the wait is over. A replica that has stopped is
  /// not waited for.
  std::optional<api::NodeFault> look(std::vector<strong::ShardLag> lags,
                                     const strong::Report& report, Instant now);

 private:
  Instant started_;
  Instant progressed_;
  std::uint64_t received_ = 0;
};

}  // namespace ouro::node
