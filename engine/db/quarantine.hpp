// The steps of replacing a damaged table file with its readable entries while the database is open.
#pragma once

#include "base/result.hpp"
#include "engine/maintenance.hpp"
#include "engine/table/table_store.hpp"
#include "engine/version/version.hpp"

#include <optional>

namespace ouro::engine {

/// Reads the whole file and returns Damage::lost for it.
Result<std::optional<Range>> find_lost_range(const TableFile& file);

/// Links `file` into the quarantine directory and copies its readable entries to a new file.
/// Returns the edit that replaces it, which is not installed yet.
Result<VersionEdit> edit_for_quarantine(const TableStore& store, const TableFile& file,
                                        const Damage& damage);

/// Damage::lost for a value file of `version`: the keys whose values in it cannot be read.
Result<std::optional<Range>> find_lost_values(const TableStore& store, const Version& version,
                                              const ValueFile& file);

/// As edit_for_quarantine(), for the value file `damage.file` of `version`. Rewrites the table
/// files that point into it without the entries whose values cannot be read, and relocates the
/// others.
Result<VersionEdit> edit_for_value_quarantine(const TableStore& store, const Version& version,
                                              const Damage& damage);

}  // namespace ouro::engine
