// What all table files of one database have in common.
#pragma once

#include "base/counters.hpp"
#include "base/file_system.hpp"
#include "engine/found_corruption.hpp"
#include "engine/options.hpp"
#include "engine/table/block_cache.hpp"
#include "engine/table/doorkeeper.hpp"
#include "engine/table/partition_cache.hpp"
#include "engine/value/value_cache.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace ouro::engine {

class ValueFile;

/// Owned by the database; outlives every reader, builder and job made with it. The members are set
/// once before the first use and then only read (cache and counters are thread-safe).
struct TableStore {
  TableStore(const Options& options_, FileSystem& files_, std::uint64_t database_id_)
      : options(options_), files(files_), database_id(database_id_), cache(options_.memory_bytes) {
    // For the dictionaries that offline tools read. An open database sets its own capacity.
    value_cache.set_capacity(options_.memory_bytes / 8);
  }

  /// A file that cannot be removed now is removed when the database is opened again.
  void remove_obsolete(const std::string& path) const {
    if (discard)
      discard(path);
    else
      static_cast<void>(files.remove(path));
  }

  /// Call once for each file.
  void note_corruption(const std::string& path) const {
    const std::lock_guard lock(corruption_mutex);
    corruption = {corruption.count + 1, path};
  }
  FoundCorruption found_corruption() const {
    const std::lock_guard lock(corruption_mutex);
    return corruption;
  }

  const Options& options;
  FileSystem& files;
  std::uint64_t database_id;  ///< In every file, so that a file of another database is refused.
  mutable BlockCache cache;
  mutable PartitionCache partitions{cache};
  /// See enable_partitioned_tables(); 0: files are not partitioned. May change at any time.
  std::atomic<std::size_t> partition_bytes{0};
  /// See enable_value_files(); 0: no further values are separated. May change at any time.
  std::atomic<std::size_t> value_threshold{0};
  /// See enable_value_dictionaries(). Also set by opening a value file of that format.
  mutable std::atomic<bool> value_dictionaries{false};
  mutable ValueCache value_cache;
  /// Their windows are about a quarter of the cached blocks, and about all cached values of 1 KiB.
  mutable Doorkeeper block_doorkeeper{options.memory_bytes / (32 << 10)};
  mutable Doorkeeper value_doorkeeper{options.memory_bytes / (8 << 10)};
  mutable std::mutex value_files_mutex;
  mutable std::map<std::uint64_t, std::weak_ptr<ValueFile>> value_files;  ///< Kept by ValueFile.
  mutable std::mutex corruption_mutex;
  mutable FoundCorruption corruption;  ///< Guarded by corruption_mutex.
  std::string directory;               ///< Where the table files lie; named as file_names.hpp says.
  std::function<std::uint64_t()> next_number;  ///< A file number never handed out before.
  /// Removes a file that nobody needs any more; called on whichever thread dropped it last. Null:
  /// removes it at once on that thread.
  std::function<void(const std::string& path)> discard;

  mutable std::atomic<std::size_t> reading_groups{0};  ///< Grouped lookups that read files now.
  mutable HotCounter cache_hits, cache_misses;
  mutable HotCounter filter_skips;  ///< Files a lookup did not read because their filter said so.
};

}  // namespace ouro::engine
