// The table files that drop a range of keys or add those of a bulk load.
//
// The functions that return an edit write its new files, but do not install it. No compaction may
// run from the moment their version is taken until the edit is installed.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "engine/db/loaded_files.hpp"
#include "engine/db/range_export.hpp"
#include "engine/table/table_store.hpp"
#include "engine/version/read_state.hpp"

#include <cstdint>
#include <set>
#include <span>
#include <string>

namespace ouro::engine {

/// For reads that must not displace cached blocks.
inline constexpr IterateOptions past_cache{.mode = ReadMode::blocking, .fill_cache = false};

struct RangeDrop {
  TableId table;
  const Range& range;
  Sequence last;  ///< Later changes stay. No file holds both earlier and later ones.
};

Result<VersionEdit> edit_for_drop(const TableStore& store, const Version& version,
                                  const RangeDrop& drop);

struct FilePurge {
  TableId table;
  std::span<const Range> ranges;         ///< Coalesced.
  std::set<std::uint64_t>& clean_files;  ///< Known to have no key in them; is extended.
};

/// Removes the ranges from the oldest file that has a key in them. Empty if no file has.
Result<VersionEdit> edit_for_purge(const TableStore& store, const Version& version,
                                   const FilePurge& purge);

/// Error exists if the table holds an entry in `range`.
Status check_unused(const ReadState& state, TableId id, const Range& range);
/// The same between the first and the last key of `source`.
Status check_unused(const ReadState& state, TableId id, const OpenedExport& source);
/// Adds all entries of `source` to `files`, and finishes them.
Status load_export(const OpenedExport& source, LoadedFiles& files);
/// Requires that `files` are finished, and that no file below level 0 has a key in their range.
Result<VersionEdit> edit_for_load(const TableStore& store, const Version& version,
                                  LoadedFiles& files);

/// An identity for an export, so that its files are never mistaken for those of the database.
DbIdentity export_identity(const DbIdentity& database, const std::string& directory,
                           std::uint64_t number);

}  // namespace ouro::engine
