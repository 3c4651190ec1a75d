// Holds a node's start until its cluster has reached feature_level_base.
#pragma once

#include "base/result.hpp"
#include "cluster/liveness.hpp"
#include "cluster/replicated_metadata.hpp"
#include "engine/db.hpp"
#include "node/config.hpp"
#include "runtime/task.hpp"
#include "runtime/world.hpp"

namespace ouro::node {

struct UpgradeWait {
  Loop& loop;
  cluster::ReplicatedMetadata& metadata;
  const cluster::Liveness& liveness;
  const NodeConfig& config;
  NodeId self{};
};

/// Takes the steps of next_upgrade_step(), and reports what they wait for, until the level has
/// risen. The node must register meanwhile. On the control loop. Error closed once `closing` is
/// set.
Task<Status> wait_for_upgrade(UpgradeWait parts, const bool& closing);

/// Releases below feature level 4 can leave rows of dropped buckets without a record of where they
/// are. If `level` is one of theirs, this stores that the whole data table is due for a sweep.
Status note_unswept_rows(engine::Db& meta, std::uint32_t level);
Result<bool> has_unswept_rows(engine::Db& meta);
/// Does not wait. If the write is lost, the next run sweeps again.
void forget_unswept_rows(engine::Db& meta);

}  // namespace ouro::node
