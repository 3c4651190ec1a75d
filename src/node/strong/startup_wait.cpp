#include "node/strong/startup_wait.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::node {

api::NodeFault StartupWait::initial_fault() {
  return {.code = "shard_catching_up",
          .text = "is comparing its shard replicas with their leaders after its start",
          .fix = "ouro transfers",
          .blocks_serving = true,
          .transient = true};
}

std::optional<api::NodeFault> StartupWait::look(std::vector<strong::ShardLag> lags,
                                                const strong::Report& report, Instant now) {
  const std::uint64_t received =
      report.counters.snapshot_bytes_received + report.counters.log_bytes_received;
  if (std::exchange(received_, received) != received) progressed_ = now;
  std::erase_if(lags, [&report](const strong::ShardLag& lag) {
    const auto has_stopped = [&lag](const strong::ReplicaReport& replica) {
      return !replica.problem.empty() && replica.shard == lag.shard && replica.bucket == lag.bucket;
    };
    return lag.leaderless >= leaderless_max || std::ranges::any_of(report.replicas, has_stopped);
  });
  if (lags.empty() || now - progressed_ >= stall_max || now - started_ >= total_max)
    return std::nullopt;
  api::NodeFault fault = initial_fault();
  fault.text = fmt::format("is catching up with shard {} of bucket {}", lags.front().shard,
                           lags.front().bucket);
  if (lags.size() > 1) fault.text += fmt::format(" (and {} more)", lags.size() - 1);
  return fault;
}

}  // namespace ouro::node
