// The last step in the restore of a bucket: its index definitions. The nodes then build the rows.
#pragma once

#include "backup/cluster.hpp"
#include "backup/environment.hpp"

#include <functional>
#include <vector>

namespace ouro::backup {

struct IndexRestore {
  const std::vector<BucketBackup>& sources;
  const std::vector<BucketState>& targets;  ///< One for each source.
  /// Set in a restore by prefix, which drops no index. Decides whether a target that has only
  /// indexes of its source gets the missing ones.
  std::function<Result<bool>(const BucketState&)> may_add{};
};

/// Gives each target the indexes of its source, or warns of those that it must leave out.
/// Calls `unlock` once the unique indexes are built, so that no client can write a duplicate
/// before. May be repeated.
Status restore_indexes(Cluster& cluster, Environment& environment, const IndexRestore& restore,
                       const std::function<Status()>& unlock);

/// Waits until the indexes of `bucket` serve queries. It gives up with a notice if a node is down
/// or the cluster does not say.
void await_indexes(Cluster& cluster, Environment& environment, const BucketInfo& bucket);

}  // namespace ouro::backup
