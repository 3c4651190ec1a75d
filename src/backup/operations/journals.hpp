// The restores that have begun to change a cluster and have not finished.
#pragma once

#include "backup/cluster.hpp"
#include "backup/operations/catalog.hpp"
#include "backup/operations/restore.hpp"
#include "backup/operations/restore_plan.hpp"
#include "backup/timeline/source_choice.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

struct UnfinishedRestore {
  std::string journal{};  ///< The object's name.
  std::string backup{};

  /// `identity` is ClusterInfo::identity().
  bool is_into(std::uint64_t identity) const;
  /// Says which restore this is, and how to finish or abandon it.
  std::string description() const;
};

/// The journal of a restore of that selection, after with_table_prefix().
std::string journal_name_for(const ClusterInfo& cluster, const RestoreOptions& options);

/// Those that the destination has a journal of, whether they run or were interrupted.
Result<std::vector<UnfinishedRestore>> unfinished_restores(Repository& repository);

/// The recent journal of a restore with these options, of one of the backups `ids`. Errors:
/// not_found, and those of reading it.
Result<RestoreJournal> resumable_journal(Repository& repository, const ClusterInfo& cluster,
                                         const RestoreOptions& options,
                                         const std::vector<std::string>& ids);

/// The backup that `options` names among `ids`, or else that of find_source(). That is an
/// invalid_argument error while a restore of another backup into the cluster is unfinished: a
/// backup that was taken since has only a part of the keys.
Result<DefaultBackup> chosen_backup(Repository& repository, const ClusterInfo& cluster,
                                    const RestoreOptions& options,
                                    const std::vector<std::string>& ids);

/// For a new backup: warns of those without locks, which were abandoned.
Status warn_of_restores(Repository& repository, const ClusterInfo& cluster);

/// Deletes a journal, or without the permission to do so replaces it by one of no backup.
void discard_journal(Repository& repository, const std::string& name);
/// Discards the journals of all restores of a backup into a cluster that now has all of it.
void discard_journals(Repository& repository, std::uint64_t identity, const std::string& backup);

/// Fails if a restore holds locks, or has taken any after `epoch`.
Status check_no_restore(const ClusterInfo& now, std::uint64_t epoch);

/// Whether a restore may have replaced keys after `time`. A restore by prefix leaves the generation
/// as it is, and a checkpoint has no epoch.
bool is_restored_after(const ClusterInfo& now, WallTime time);

}  // namespace ouro::backup
