// What must a node do whose metadata database was repaired?
//
// The repair keeps what can still be read. What it could not may have been a vote, an entry of the
// log that the node had acknowledged, or the number of its last run. So the node gives up its copy
// of the log, promises nothing until the others have taken its vote away (raft/forgotten.cpp), and
// leaves out so many numbers of runs that none is used twice. Its data stays.
#pragma once

#include "base/random.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"
#include "node/config.hpp"
#include "raft/types.hpp"

#include <string>

namespace ouro::node {

struct Storage;

/// Before the node finds out who it is. Looks whether the database was repaired since this was
/// asked last, and if so does all that. The log stays where no other node has ever had a part in
/// it, and where the operator has begun a new group since (recovery.hpp). May be cut off anywhere.
Status forget_after_repair(const Storage& storage, FileSystem& files, const NodeConfig& config,
                           Random& random);

/// Has another node written here? A log that a repair has cut short may not know of it any more.
Result<bool> others_wrote(engine::Db& data, NodeId self);

/// The operator decided who has the metadata from now on: `group` needs nobody's old promises.
Status note_new_group(engine::Db& meta, raft::GroupId group);

}  // namespace ouro::node
