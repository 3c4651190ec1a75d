// Sends a follower the entries that it missed, from the leader's disk.
//
// They are ordinary Raft appends of committed entries, but travel on the bulk lane, one at a time.
// The follower acknowledges them to the leader's core as usual.
#pragma once

#include "runtime/task.hpp"
#include "strong/host/shard_wire.hpp"

namespace ouro::strong {

class Replica;
class ReplicaStream;

/// Sends entries until the log in memory can take over. Returns the last one, or 0 if the follower
/// needs a snapshot.
Task<Result<raft::Index>> send_missed_entries(ReplicaStream& stream);

/// Gives the append to the core, once the entries before it are applied. It is ignored unless it
/// continues the log. The caller keeps `replica` alive.
Task<Result<LogExtent>> receive_missed_entries(Replica& replica, raft::Packet append);

}  // namespace ouro::strong
