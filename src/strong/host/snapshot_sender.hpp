// Streams a shard to a replica that the log in memory no longer reaches.
//
// The rows of an engine snapshot go first, then the entries that were applied meanwhile, which the
// leader keeps on disk. The last chunk describes the result, and the receiver's Raft core installs
// that description as its snapshot.
#pragma once

#include "raft/types.hpp"

#include <memory>

namespace ouro::strong {

class Replica;

/// Starts the stream in the host's nursery, and tells the core how it ended. If the host is sending
/// too many already, the core is told at once that it failed, and asks again.
void start_snapshot(const std::shared_ptr<Replica>& replica, NodeId to, raft::Term term);

}  // namespace ouro::strong
