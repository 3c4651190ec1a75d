// The steps of replacing a damaged table file with its readable entries while the database is open.
#pragma once

#include "base/result.hpp"
#include "engine/maintenance.hpp"
#include "engine/table/table_store.hpp"
#include "engine/value_salvage.hpp"
#include "engine/version/version.hpp"

#include <cstdint>
#include <functional>
#include <optional>

namespace ouro::engine {

/// Reads the whole file and returns Damage::lost for it.
Result<std::optional<Range>> find_lost_range(const TableFile& file);

/// Links `file` into the quarantine directory and copies its readable entries to a new file.
/// Returns the edit that replaces it, which is not installed yet.
Result<VersionEdit> edit_for_quarantine(const TableStore& store, const TableFile& file,
                                        const Damage& damage);

/// Reads every value in `file` that `version` points to.
Result<UnreadableValues> find_unreadable_values(const TableStore& store, const Version& version,
                                                const ValueFile& file);

/// Damage::lost for those values.
std::optional<Range> range_around(const UnreadableValues& values);

/// Whether an entry may be dropped if its value is unreadable.
using Expendable = std::function<bool(const Entry&)>;

/// As edit_for_quarantine(), for the value file `number` of `version`. Rewrites the table
/// files that point into it without the entries whose values cannot be read, and relocates the
/// others. Error corruption if such an entry is not expendable.
Result<VersionEdit> edit_for_value_quarantine(const TableStore& store, const Version& version,
                                              std::uint64_t number, const Expendable& expendable);

}  // namespace ouro::engine
