// Removes many ranges of keys together, so that a file that holds several is rewritten only once.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace ouro::engine {

using TableRanges = std::map<TableId, std::vector<Range>>;

/// Unlike Db::drop_range(), a purge is not atomic. It proceeds file by file, so it needs free space
/// for only one file, and compaction continues between its steps. Older versions of a key go first.
/// The ranges must not be written until it is done. For one thread at a time.
class RangePurge {
 public:
  /// `db` must come from Db::open(), and is borrowed. Ranges may overlap and be in any order.
  RangePurge(Db& db, TableRanges ranges);

  /// Removes or rewrites one file, or flushes. Blocks. Returns true once the ranges are durably
  /// empty. May be called again after an error.
  Result<bool> step();

 private:
  Db& db_;
  TableRanges ranges_;
  std::set<std::uint64_t> clean_files_;                    // known to have no key in the ranges
  std::optional<std::vector<std::uint64_t>> value_files_;  // still to be collected
  bool flushed_ = false;
};

/// In bytes of table files and value files.
struct PurgeCost {
  std::uint64_t freed = 0;
  std::uint64_t rewritten = 0;
};

/// Estimates a purge from the key ranges of the files, without I/O. For a table in token order.
PurgeCost estimate_purge(const Db& db, TableId table, std::vector<Range> ranges);

}  // namespace ouro::engine
