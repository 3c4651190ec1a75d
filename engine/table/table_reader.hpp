// Reading one table file.
#pragma once

#include "base/file_system.hpp"
#include "base/result.hpp"
#include "engine/common/file_meta.hpp"
#include "engine/common/point_read.hpp"
#include "engine/db.hpp"
#include "engine/entry.hpp"
#include "engine/table/block.hpp"
#include "engine/table/block_cache.hpp"
#include "engine/table/filter.hpp"
#include "engine/table/partition_cache.hpp"
#include "engine/table/partition_map.hpp"
#include "engine/table/replaced_part.hpp"
#include "engine/table/table_format.hpp"
#include "engine/table/table_index.hpp"
#include "engine/table/table_store.hpp"
#include "engine/value/value_file.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::engine {

/// How an iterator reads.
struct IterateOptions {
  ReadMode mode = ReadMode::blocking;
  /// False for work that reads everything once (compaction, verification): reads ahead in large
  /// pieces and leaves the cache to those who come back.
  bool fill_cache = true;
  std::uint32_t read_ahead_bytes = 256 << 10;  ///< The largest of those pieces.
  /// Blocks whose keys all have a greater key_prefix() are not read ahead.
  std::uint64_t last_prefix = UINT64_MAX;
};

/// True for the errors that a bad block causes: a failed check or a device error.
inline bool indicates_damage(const Error& error) {
  return error.code == ErrorCode::corruption || error.code == ErrorCode::io;
}

/// The error for a failed check in a table file or a value file.
Error corruption_at(const std::string& path, std::uint64_t offset, std::string_view what);

/// Names a data block of a file.
struct BlockId {
  std::size_t partition = 0;
  std::size_t number = 0;  ///< Within the partition.
  bool operator==(const BlockId&) const = default;
};

/// What the index says about a data block.
struct BlockInfo {
  Section place;
  std::uint64_t first_prefix = 0;  ///< key_prefix() of its first key.
  Section logical = {};            ///< See Index::logical_offset().
};

/// Where a search in a block ended.
struct BlockPosition {
  BlockId id;
  std::shared_ptr<const Block> block;
  std::size_t at;  ///< The first entry that is not before what was searched; may be the count.
  std::size_t bytes = 0;  ///< Of all entries, even if `block` has only one.
};

/// An open SSTable: its top-level index is held in memory; indexes, filters and blocks are cached.
/// A read with ReadMode::cached never loads an index or a filter.
/// Every byte is checked before it is believed: damage is Error corruption naming file and offset.
/// Immutable and safe to use from any thread. Shared: versions, iterators and jobs each hold it.
class TableReader : public std::enable_shared_from_this<TableReader> {
 public:
  using Guard = PartitionCache::Guard;

  /// Opens the file of `meta` in the store's directory and checks that it is that file. Errors:
  /// corruption, unsupported (a newer format), io, not_found.
  static Result<std::shared_ptr<TableReader>> open(const TableStore& store, FileMeta meta);
  /// The same for repair, of a file whose header or filter may be damaged: all of its entries can
  /// still be found.
  static Result<std::shared_ptr<TableReader>> open_damaged(const TableStore& store, FileMeta meta);
  /// The same for Options::open_damaged_files: corruption marks the file and fails its reads.
  static Result<std::shared_ptr<TableReader>> open_leniently(const TableStore& store,
                                                             FileMeta meta);
  /// Removes the file if it was marked obsolete.
  ~TableReader();
  TableReader(const TableReader&) = delete;
  TableReader& operator=(const TableReader&) = delete;

  const FileMeta& meta() const noexcept { return meta_; }
  /// Bytes of memory, without what the caches hold.
  std::size_t memory() const noexcept {
    return sizeof(TableReader) + map_.memory() + slots_.capacity() * sizeof(PartitionSlot) +
           value_files_.size() * (sizeof(ValueFileUse) + sizeof(std::shared_ptr<ValueFile>));
  }
  /// The share of the cache that keeps lookups cheap. An unpartitioned index and filter are too
  /// large to load for a lookup. Of the partitioned ones, the filters above the last level suffice,
  /// which are at most a quarter of all filters.
  std::size_t cache_need() const noexcept;
  /// Loads partitions while the cache has room and their stored size fits `bytes`, which it
  /// reduces.
  Status preload(std::uint64_t& bytes) const;
  const std::string& path() const noexcept { return path_; }
  /// In the order of FileMeta::values. Empty after open_damaged().
  const std::vector<std::shared_ptr<ValueFile>>& value_files() const noexcept {
    return value_files_;
  }
  /// How many of the entries are removes.
  std::uint64_t removes() const noexcept { return removes_; }
  /// What the file has taken the place of, by its properties; nothing if they are
  /// damaged. Errors: those of reading.
  Result<std::vector<ReplacedPart>> replaced() const;

  // A lookup in steps, so that lookups of many keys can wait for memory together: ask for the lines
  // that the next step reads, do something else, take the step. A step releases the guard before
  // I/O.

  /// False if no key of the table begins with this prefix (see key_prefix()).
  bool covers(std::uint64_t prefix) const noexcept {
    return prefix >= smallest_prefix_ && prefix <= largest_prefix_;
  }
  std::size_t partition_of(const PointRead& read) const noexcept {
    return map_.find(read.prefix, read.key);
  }
  void prefetch_filter(const PointRead& read, std::size_t partition, Guard& guard) const;
  /// These ask the operating system for what is not cached. The first returns false if both are.
  bool request_filter(std::size_t partition, Guard& guard) const;
  void request_index(std::size_t partition, Guard& guard) const;
  /// Sets `id.number` to the block of `id.partition` that would have the key. False if the table
  /// certainly has no version that the read may see.
  Result<bool> find_block(const PointRead& read, BlockId& id, Guard& guard) const;
  /// Asks the processor for the block, or in a blocking read the operating system.
  void prefetch_block(BlockId id, ReadMode mode, Guard& guard) const;
  /// A block through the cache, not searched yet. If the cache does not admit it, only the entry
  /// that `read` needs is unpacked.
  Result<BlockPosition> block(BlockId id, const PointRead& read, Guard& guard) const;
  /// Sets `found` if the table has a version of the key that the read may see, else leaves it
  /// alone. `place` is in the block that find_block() named.
  Status get_from(BlockPosition place, const PointRead& read, Found& found, Guard& guard) const;
  /// All steps after prefetch_filter(). Error would_block with ReadMode::cached.
  Status get(const PointRead& read, std::size_t partition, Found& found, Guard& guard) const;
  /// All steps at once.
  Status get(const PointRead& read, Found& found) const;

  /// Follows a pointer of this file, through the cache. Uses the mode, `body` and `fill_cache` of
  /// `options`.
  Result<SharedBytes> read_value(const ValuePointer& pointer, const ReadOptions& options,
                                 Guard& guard) const;
  /// Asks the operating system for a part of one of value_files().
  void request_values(std::uint64_t number, Section part) const;

  /// False if the table certainly has no version of the key. May wait for the disk; true if the
  /// filter cannot be read.
  bool may_contain(std::string_view key, std::uint64_t hash) const;

  /// All entries. The iterator keeps the reader alive.
  std::unique_ptr<EntryIterator> iterator(const IterateOptions& options) const;

  /// Reads the whole file and checks everything that can be checked: checksums, order, counts.
  /// Damage goes into the report; an Error means that the check itself could not be done.
  Status verify(VerifyReport& report) const;

  /// The data block that contains this logical offset, or the nearest one.
  Result<BlockInfo> block_at(std::uint64_t offset) const;
  /// The logical extent of the block in which a search for `key` starts. Up to the first key and
  /// after the last, an empty section at that end of the data blocks.
  Result<Section> block_before(std::string_view key) const;
  /// A data block from the disk, bypassing the cache.
  Result<std::shared_ptr<const Block>> read_uncached(const Section& block) const;

  /// True once a read or a check of this file has failed.
  bool is_damaged() const noexcept { return damaged_.load(std::memory_order_relaxed); }
  void mark_damaged() const {
    if (!damaged_.exchange(true, std::memory_order_relaxed)) store_.note_corruption(path_);
  }

  /// Records that a scan skipped `entries` dead entries within this file's key range.
  void charge_scan(std::uint64_t entries) const noexcept { scan_waste_.fetch_add(entries); }
  /// True once those scans have cost about as much as rewriting the file would.
  bool slows_scans() const noexcept { return scan_waste_.load() > meta_.entries / 2; }

  /// True if the file is not partitioned, a rewrite would be, and loading its index and filter
  /// again and again has read more than the rewrite would.
  bool needs_partitioning() const noexcept {
    return !partitioned_ && store_.partition_bytes.load() > 0 && loaded_bytes_.load() > meta_.size;
  }

  /// The file is no longer part of the database (durably so): it is removed when the last reference
  /// to this reader goes.
  void mark_obsolete() noexcept { obsolete_.store(true, std::memory_order_release); }

 private:
  friend class TableIterator;
  friend class TableVerifier;

  TableReader(const TableStore& store, FileMeta meta);

  enum class Trust : std::uint8_t { everything, entries };

  Status load(Trust trust);
  Status open_value_files();
  Status check_header() const;
  Result<Footer> read_footer() const;
  Status check_footer(const Footer& footer) const;
  Result<std::string> read_section(const Section& section, BlockType type) const;

  Result<PartitionMap> read_map(const Footer& footer) const;
  Result<Index> read_index(std::size_t partition) const;
  Result<std::optional<Filter>> read_filter(std::size_t partition) const;

  PartitionSlot& filter_slot(std::size_t partition) const { return slots_[2 * partition]; }
  PartitionSlot& index_slot(std::size_t partition) const { return slots_[2 * partition + 1]; }
  /// Loads a filter that is not cached, and probes it.
  Result<bool> load_and_probe(std::size_t partition, std::uint64_t hash, ReadMode mode) const;
  /// An index through the cache. Without `options.fill_cache`, it displaces nothing there.
  Result<std::shared_ptr<const IndexPartition>> pin_index(std::size_t partition,
                                                          const IterateOptions& options) const;

  Result<std::shared_ptr<const Block>> block(const IndexPartition& partition, std::size_t number,
                                             ReadMode mode) const;
  Result<std::shared_ptr<const Block>> load(const IndexPartition& partition, std::size_t number,
                                            ReadMode mode) const;
  Status read_blocks(std::uint64_t offset, std::span<char> into, ReadMode mode) const;
  /// Reads, checks and decompresses a block. The bytes last until this thread reads another.
  Result<std::string_view> read_packed(const Index& index, std::size_t number, ReadMode mode) const;
  /// The same for a stored block that was read from `offset`.
  Result<std::string_view> open_block(std::string_view stored, std::uint64_t offset) const;
  /// Checks and decodes a stored block that was read from `offset`; see unpack_block().
  Result<std::shared_ptr<const Block>> decode_block(std::string_view stored,
                                                    std::uint64_t offset) const;
  Result<std::shared_ptr<const Block>> unpack(const Result<std::string_view>& packed,
                                              std::uint64_t offset, BlockHome* home = nullptr,
                                              const PointRead* only = nullptr) const;
  Error damaged(std::uint64_t offset, std::string_view what) const;

  const TableStore& store_;
  FileMeta meta_;
  std::string path_;
  std::uint64_t seed_;
  std::uint64_t smallest_prefix_, largest_prefix_;
  std::uint64_t removes_ = 0;
  Section properties_;
  std::unique_ptr<RandomFile> file_;
  std::uint64_t blocks_ = 0;
  bool partitioned_ = false;
  mutable std::vector<PartitionSlot> slots_;  ///< Two for each partition.
  PartitionMap map_;
  Status located_;  ///< An error if the blocks cannot be located. `map_` is then a placeholder.
  std::vector<std::shared_ptr<ValueFile>> value_files_;
  mutable std::atomic<std::uint64_t> loaded_bytes_{0};  ///< Of indexes and filters, on demand.
  std::atomic<bool> obsolete_{false};
  mutable std::atomic<bool> damaged_{false};
  mutable std::atomic<std::uint64_t> scan_waste_{0};
};

/// Opens the readers of all files that an edit adds, in its order, and preloads at most
/// `preload_bytes` of their indexes and filters. `lenient`: see TableReader::open_leniently().
Result<std::vector<std::shared_ptr<TableReader>>> open_tables(const TableStore& store,
                                                              const VersionEdit& edit,
                                                              std::uint64_t preload_bytes = 0,
                                                              bool lenient = false);

}  // namespace ouro::engine
