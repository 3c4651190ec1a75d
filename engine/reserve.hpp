// The disk reserve of a managed database (maintenance.hpp), for writers that know which of their
// batches free space. Thread-safe. A database that is not from Db::open() has no reserve.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"

#include <cstdint>

namespace ouro::engine {

struct Reserve {
  std::uint64_t bytes = 0;
  bool in_use = false;  ///< Less than `bytes` was free at the last measurement.
};

/// Does no I/O and takes no lock.
Reserve reserve_of(const Db& db);

/// The bytes that can be committed before the reserve is in use. Does no I/O and takes no lock.
/// At most INT64_MAX, which is also the result for a database that is not from Db::open().
std::uint64_t headroom_of(const Db& db);

/// Like Db::commit(), but the batch may use the reserve whatever MaintenancePolicy says of its
/// puts. The last quarter of the reserve stays closed.
Status commit_from_reserve(Db& db, Batch batch, Durability durability, CommitDone done);

/// Durably commits the few records that must precede discard_range(). They may use the last quarter
/// of the reserve too, because they are what frees space. Blocks.
Status commit_discard_records(Db& db, Batch batch);

/// Like Db::drop_range(), for a range that is no longer read. If the disk has no room for the
/// flush, the range is first removed from the table files. So after an error or a crash, only its
/// latest changes may remain. The files are deleted in the background, so retry after no_space.
Status discard_range(Db& db, TableId table, const Range& range);

}  // namespace ouro::engine
