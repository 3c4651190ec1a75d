// Read repair: writes what a read has merged back to a replica that was stale.
#pragma once

#include "kv/replica/local_write.hpp"
#include "kv/replica/part.hpp"

namespace ouro::kv {

/// Counts the repair and sends it to `node`, which may be this one. `repair.epoch` must be that at
/// which the read began. A repair that fails is left to the next read, or to anti-entropy.
Task<Status> repair_replica(const Collaborators& with, NodeId node, AddressedFrame repair,
                            RepairReason reason);

}  // namespace ouro::kv
