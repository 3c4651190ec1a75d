// The table definitions of a backup whose command did not know tables.
#pragma once

#include "backup/cluster.hpp"
#include "backup/repository.hpp"

#include <span>
#include <string>
#include <vector>

namespace ouro::backup {

/// Gives each bucket of type dynamodb for which `manifest` lists no table those of its schema
/// record, or sets BucketInfo::tables_unknown. An error means that the destination could not be
/// read.
Status load_table_definitions(Repository& repository, Manifest& manifest, const MasterKey* key);

// The rest is pure code.

/// One sentence for each bucket whose items cannot be restored, because its tables are unknown.
[[nodiscard]] std::vector<std::string> missing_definitions(std::span<const BucketBackup> buckets);

/// For a restore that deletes data: error corruption if it could not restore all items, or would
/// replace tables with unknown ones. `targets` has one entry for each source.
Status check_definitions(std::span<const BucketBackup> sources,
                         std::span<const BucketState> targets);

/// The error for a restore that needs the unknown tables of `bucket`.
[[nodiscard]] Error unknown_tables(const BucketInfo& bucket);

}  // namespace ouro::backup
