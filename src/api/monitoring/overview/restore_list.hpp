// The unfinished restores of a cluster, for GET /v1/backup and the overview. Pure.
#pragma once

#include "cluster/state/state.hpp"

#include <map>
#include <string>
#include <vector>

namespace ouro::api {

/// The buckets in which each restore has locks, by the name of the restore.
inline std::map<std::string, std::vector<std::string>> buckets_by_restore(
    const cluster::State& state) {
  std::map<std::string, std::vector<std::string>> restores;
  for (const auto& [bucket, locks] : state.restore_locks)
    for (const cluster::RestoreLock& lock : locks) {
      std::vector<std::string>& buckets = restores[cluster::restore_name(lock.restore)];
      if (buckets.empty() || buckets.back() != bucket) buckets.push_back(bucket);
    }
  return restores;
}

}  // namespace ouro::api
