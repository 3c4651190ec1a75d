// Streams a shard to a replica that the log no longer reaches.
//
// The rows of an engine snapshot go first, then the entries that were applied meanwhile, which the
// leader keeps on disk. The last chunk describes the result, and the receiver's Raft core installs
// that description as its snapshot.
#pragma once

#include "raft/types.hpp"
#include "runtime/task.hpp"

namespace ouro::strong {

class ReplicaStream;

/// Returns the last entry that the snapshot includes.
Task<Result<raft::Index>> send_snapshot(ReplicaStream& stream);

}  // namespace ouro::strong
