// The chunks that carry an arc's archived idempotency records to its new replica (rule R25).
#pragma once

#include "kv/model/archive_row.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "kv/wire/transfer_wire.hpp"

#include <string>
#include <vector>

namespace ouro::kv {

/// The rows of the arc's replication group from the key `start` on; empty: its first. Blocking.
Result<Chunk> read_archive_chunk(const ArcSnapshot& at, const std::string& start,
                                 const ScanLimits& limits);

/// The rows borrow from `chunk`. Error corruption if one is malformed or outside the arc, or if the
/// chunk does not advance beyond `start`.
Result<std::vector<ArchiveRow>> archive_rows_of(const Chunk& chunk, ArcId arc,
                                                const std::string& start);

}  // namespace ouro::kv
