// Runs a follower and its base backups until the user stops it.
#pragma once

#include "backup/log/follower.hpp"
#include "backup/log/key_rotation.hpp"

namespace ouro::backup {

/// Succeeds when it is interrupted and has written what it had read. Once it has started, it
/// outlasts outages of the cluster and of the destination, and fails only if it is denied access or
/// another follower has taken over. The caller renews the repository's lock. `keys` has the
/// repository's keys, and is null if there are none.
Status follow_changes(Cluster& cluster, Repository& repository, const FollowOptions& options,
                      KeyRotation* keys);

}  // namespace ouro::backup
