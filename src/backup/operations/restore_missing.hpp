// Restores the keys that a running cluster lacks, and leaves all others as they are.
#pragma once

#include "backup/operations/restore.hpp"

namespace ouro::backup {

/// Clients keep using the buckets, and each key is written by itself. There is no journal: a
/// repeated run finds the keys that are done. Buckets and tables that no longer exist go through
/// restore_backup(). Ignores `options.may_replace`.
Result<RestoreReport> restore_missing(Cluster& cluster, Repository& repository,
                                      const RestoreOptions& options);

}  // namespace ouro::backup
