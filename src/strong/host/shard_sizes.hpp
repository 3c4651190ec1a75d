// Measures the shards that a loop leads or may have to evict.
#pragma once

#include "strong/host/replica_set.hpp"

namespace ouro::strong {

/// Updates their RowCounters until all are complete. New counters scan one after another, at
/// 2.5 MiB/s. Clears `running` at its end.
Task<void> measure_shards(HostContext& host, const ReplicaSet& replicas, bool& running);

}  // namespace ouro::strong
