// Measures the shards that a loop leads or may have to evict, by reading their rows slowly.
#pragma once

#include "strong/host/replica_set.hpp"

namespace ouro::strong {

/// One pass over the shards that changed since they were measured, at 2.5 MiB/s at most. Clears
/// `running` at its end.
Task<void> measure_shards(HostContext& host, const ReplicaSet& replicas, bool& running);

}  // namespace ouro::strong
