#include "cluster/log_limits.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace ouro::cluster {
namespace {

/// Space returns only with compactions, so logs shrink in steps.
constexpr std::uint64_t log_step_divisor = 40;
constexpr std::uint64_t log_step_min = std::uint64_t{8} << 20;
/// Of all logs on a full disk. Trimming them would end readers and free nothing that matters.
constexpr std::uint64_t log_bytes_spared = std::uint64_t{1} << 20;

/// The logs of one bucket on one disk.
struct BucketLogs {
  std::set<std::pair<std::uint64_t, LogId>> smallest_first;
  std::uint64_t bytes = 0;
  std::uint64_t guaranteed = 0;

  /// The max-min fair limit on each log at which together they have `allowed`.
  std::uint64_t share_of(std::uint64_t allowed) const {
    std::uint64_t sharing = smallest_first.size();
    for (const auto& [size, id] : smallest_first) {
      if (sharing == 1 || size > allowed / sharing) break;
      allowed -= size;
      --sharing;
    }
    return allowed / sharing;
  }
};

bool is_bound_by_quota(const LogUsage& log, const std::map<NodeId, DiskRoom>& disks) {
  const auto is_low = [&](NodeId node) {
    return disks.contains(node) && disks.at(node).spare == 0U;
  };
  return log.quota != 0 &&
         2 * std::ranges::count_if(log.replicas, is_low) > std::ssize(log.replicas);
}

void limit_logs_on(NodeId disk, bool full, const std::map<LogId, LogUsage>& logs,
                   LogLimits& limits) {
  std::map<std::uint64_t, BucketLogs> buckets;
  std::uint64_t total = 0, excess = 0;
  for (const auto& [id, log] : logs) {
    const bool is_here =
        id.node != NodeId() ? id.node == disk : std::ranges::count(log.replicas, disk) > 0;
    if (!is_here || !(full ? log.out_of_space : is_bound_by_quota(log, limits.disks))) continue;
    BucketLogs& bucket = buckets[id.bucket];
    bucket.smallest_first.emplace(log.bytes, id);
    bucket.bytes += log.bytes;
    bucket.guaranteed = full ? 0 : log.quota;
    total += log.bytes;
    excess = std::max(excess, bucket.bytes - std::min(bucket.bytes, bucket.guaranteed));
  }
  if (full && total <= log_bytes_spared) return;
  // At most half, so that a step does not reach the buckets that are much smaller.
  excess -= std::min(excess - excess / 2, std::max(excess / log_step_divisor, log_step_min));
  for (const auto& [name, bucket] : buckets) {
    const std::uint64_t share =
        bucket.share_of(bucket.guaranteed + std::min(excess, UINT64_MAX - bucket.guaranteed));
    for (const auto& [size, id] : bucket.smallest_first) {
      LogLimit& limit = limits.logs[id];
      limit.measured = size;
      limit.when_full = std::min(limit.when_full, share);
      if (!full) limit.when_low = std::min(limit.when_low, share);
    }
  }
}

}  // namespace

LogLimits limit_logs(const std::map<LogId, LogUsage>& logs,
                     const std::map<NodeId, DiskRoom>& disks) {
  LogLimits limits{disks};
  for (const auto& [node, disk] : disks) {
    if (disk.spare == 0U) limit_logs_on(node, false, logs, limits);
    if (disk.full) limit_logs_on(node, true, logs, limits);
  }
  return limits;
}

}  // namespace ouro::cluster
