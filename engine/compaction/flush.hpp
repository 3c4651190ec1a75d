// From memtable to table files.
#pragma once

#include "base/result.hpp"
#include "engine/common/file_meta.hpp"
#include "engine/compaction/table_job.hpp"
#include "engine/memtable/memtable.hpp"
#include "engine/table/table_store.hpp"

namespace ouro::engine {

/// Writes one level 0 file for each table that has entries, synced (the directory is not), and adds
/// them to `edit`. After an error the files written so far are removed and `edit` is as before.
/// Error corruption if the memtable no longer holds what was added to it: memory has failed, and
/// only the log still has it.
Status write_tables(const TableStore& store, const Memtable& memtable, const Retention& retention,
                    VersionEdit& edit);

/// Removes files that were written but are not going to be installed; what cannot be removed is
/// left to the next open.
void remove_tables(const TableStore& store, const VersionEdit& edit);

}  // namespace ouro::engine
