// What a node reports about the other regions: replication lag, and data that waits for them.
#pragma once

#include "cluster/state/regions.hpp"
#include "runtime/clock.hpp"

#include <cstdint>
#include <map>

namespace ouro::kv {

/// How far this node is behind each other region with which it shares an arc (region_lag.hpp).
using RegionLags = std::map<cluster::RegionId, Duration>;

/// Rows on this node that are past their expiry but cannot be dropped while a region is
/// unreachable. Estimated from a sample once a minute, and zero while all regions are reachable.
struct RegionBacklog {
  std::uint64_t expired_values = 0;
  std::uint64_t idempotency_records = 0;
  std::uint64_t bytes = 0;  ///< Of both.

  bool operator==(const RegionBacklog&) const = default;
};

}  // namespace ouro::kv
