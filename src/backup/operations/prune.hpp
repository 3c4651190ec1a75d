// Deletes old backups and the chunks and log objects that only they used.
#pragma once

#include "backup/operations/catalog.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ouro::backup {

struct PruneOptions {
  std::size_t keep = 0;  ///< Complete backups of a cluster. The newest is always kept.
  bool dry_run = false;
  unsigned workers = 4;
  std::uint64_t keep_within_seconds = 0;  ///< See Retention::within.

  // Whose backups may be deleted. Without any of these, the destination must have only one cluster.
  bool all_clusters = false;
  std::optional<std::uint64_t> cluster{};  ///< As for find_cluster().
  /// Asks the caller's cluster. Called only if there are several clusters and an expired backup.
  std::function<Result<ClusterIdentity>()> own_cluster{};
};

struct PruneReport {
  std::vector<std::string> deleted{};  ///< Ids.
  std::vector<std::string> kept{};
  std::size_t chunks_deleted = 0;
  bool dry_run = false;
  std::size_t log_objects_deleted = 0;
};

/// Needs no key. Deletes manifests before chunks, so that an interruption leaves no damaged backup.
/// Deletes nothing if a manifest is unreadable, because its chunks are then unknown, or if
/// the options do not say which of several clusters is meant (invalid_argument).
Result<PruneReport> prune_backups(Repository& repository, const PruneOptions& options);

}  // namespace ouro::backup
