// From which backups and which log a restore takes its buckets. Pure code.
#pragma once

#include "backup/operations/restore.hpp"
#include "backup/timeline/timeline.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

struct DefaultBackup {
  std::string id{};
  std::string doubt{};  ///< Names another backup that the user may have meant; or empty.
};

/// The backup to restore by default: the newest of the cluster with these ids, or else of the only
/// history with its cluster id, or else of the only history. It never passes over an unreadable
/// manifest, and is not empty unless all are. Errors: not_found, corruption, and invalid_argument
/// if the user must choose.
Result<DefaultBackup> latest_backup(const std::vector<CatalogEntry>& catalog, std::uint64_t cluster,
                                    std::uint64_t founding);

struct BucketReplay {
  std::string bucket{};
  WallTime time = 0;
  LogInterval interval{};  ///< If `to` is 0, the base alone has the state.
};

struct SourceChoice {
  /// In a restore to a time: the named backup, or else the oldest base.
  DefaultBackup backup{};
  // The rest is for a restore to a time.
  std::uint64_t founding = 0;
  std::uint64_t log_sequence = 0;       ///< Of the log's head.
  std::vector<BucketReplay> replays{};  ///< In name order.
};

/// The source of a restore that has `at`, or no `backup`. Appends what the user must see to
/// `notices`, also if it fails. Errors: not_found, which names the nearest restorable times;
/// invalid_argument if the user must choose; and that of a needed manifest or log.
Result<SourceChoice> choose_source(const Timeline& timeline, ClusterIdentity target,
                                   const RestoreOptions& options,
                                   std::vector<std::string>& notices);

}  // namespace ouro::backup
