// The durable record of token ranges that a node must rebuild before it counts in their quorums.
//
// It is a file of its own, because the damage may be in any table of either database.
#pragma once

#include "base/file_system.hpp"
#include "base/result.hpp"
#include "kv/storage/rebuild_gate.hpp"

#include <string>

namespace ouro::kv {

struct RebuildMarker {
  TokenRanges ranges;
  /// Rows of the table `clocks` were discarded, so outdated ones may have reappeared.
  bool clocks_suspect = false;
};

/// Empty if the database in `directory` has none. A corrupt marker covers the whole ring.
Result<RebuildMarker> read_rebuild_marker(FileSystem& files, const std::string& directory);

/// Atomic and durable. An empty marker removes the file.
Status write_rebuild_marker(FileSystem& files, const std::string& directory,
                            const RebuildMarker& marker);

}  // namespace ouro::kv
