// The index and filter partitions that are in memory.
#pragma once

#include "base/published.hpp"
#include "engine/table/block_cache.hpp"
#include "engine/table/filter.hpp"
#include "engine/table/table_index.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

namespace ouro::engine {

class CachedPartition;

/// Points to a partition while it is cached. Owned by a table reader, and written by the cache.
using PartitionSlot = std::atomic<const CachedPartition*>;

/// The cache's record of an index or filter partition.
class CachedPartition : public std::enable_shared_from_this<CachedPartition> {
 protected:
  explicit CachedPartition(std::size_t bytes) : bytes_(bytes) {}
  ~CachedPartition() = default;

 private:
  friend class PartitionCache;

  std::size_t bytes_;
  PartitionSlot* slot_ = nullptr;
  std::list<std::shared_ptr<CachedPartition>>::iterator position_;
  mutable std::atomic<bool> referenced_{false};
};

struct FilterPartition final : CachedPartition {
  explicit FilterPartition(std::optional<Filter> decoded);
  bool may_contain(std::uint64_t hash) const noexcept {
    return !filter || filter->may_contain(hash);
  }

  const std::optional<Filter> filter;  ///< Nothing if the file has none, or a corrupt one.
};

/// Owns the slots of its data blocks, which therefore leave the block cache with it.
struct IndexPartition final : CachedPartition {
  IndexPartition(Index decoded, BlockCache& cache);
  ~IndexPartition();

  mutable std::vector<BlockSlot> slots;
  const Index index;
  BlockCache& blocks;
};

/// A CLOCK cache that shares one budget with the block cache: partitions take up to seven eighths,
/// and blocks get the rest. The newest partition is kept even if it exceeds the capacity, and an
/// evicted one lives on, uncounted, while it is in use. Thread-safe; a hit takes no lock.
class PartitionCache {
  using Evicted = std::vector<std::shared_ptr<CachedPartition>>;

 public:
  /// Gives access to cached partitions without touching their reference counts, on which all
  /// readers of a level 0 filter would contend. From peek() until release(), no evicted partition
  /// is freed, so it must be released before I/O. For the stack of one thread.
  class Guard {
   public:
    /// `before_io`, if any, is called by each release() and outlives the guard.
    explicit Guard(const PartitionCache& cache, const std::function<void()>* before_io = nullptr)
        : cache_(cache), before_io_(before_io) {}

    /// Null if the slot is empty. Valid until release().
    template <class Partition>
    const Partition* peek(const PartitionSlot& slot) {
      if (!reading_) reading_.emplace(cache_.epochs_);
      return static_cast<const Partition*>(slot.load());
    }
    /// Like peek(), and counts as a use.
    template <class Partition>
    const Partition* find(const PartitionSlot& slot) {
      const auto* const found = peek<Partition>(slot);
      if (found != nullptr && !found->referenced_.load(std::memory_order_relaxed))
        found->referenced_.store(true, std::memory_order_relaxed);
      return found;
    }
    void release() {
      reading_.reset();
      if (before_io_ != nullptr) (*before_io_)();
    }

   private:
    const PartitionCache& cache_;
    const std::function<void()>* before_io_;
    std::optional<Published<Evicted>::Reading> reading_;
  };

  struct Usage {
    std::size_t bytes = 0, capacity = 0;
    std::uint64_t evictions = 0;
  };

  /// The budget is at first the capacity of `blocks`, which outlives this.
  explicit PartitionCache(BlockCache& blocks);

  /// Returns the partition that is in the slot afterwards: of two concurrent loads the first stays.
  std::shared_ptr<const CachedPartition> insert(PartitionSlot& slot,
                                                std::shared_ptr<CachedPartition> partition);
  /// Empties the slots of a file that no thread uses any more.
  void forget(std::span<PartitionSlot> slots);
  /// Sets the bytes of both caches together.
  void set_budget(std::size_t bytes);

  Usage usage() const;
  /// True while at most half of the capacity is used. Only then are partitions cached
  /// speculatively.
  bool has_room() const;

 private:
  std::size_t capacity_locked() const { return budget_ - budget_ / 8; }
  std::shared_ptr<CachedPartition> remove_locked(const CachedPartition& partition);
  Evicted evict_locked();
  void resize_blocks_locked();
  void retire(Evicted evicted);

  BlockCache& blocks_;

  mutable std::mutex mutex_;                           // taken before the block cache's locks
  std::list<std::shared_ptr<CachedPartition>> queue_;  // the next to evict first
  std::size_t budget_;
  std::size_t bytes_ = 0;
  std::size_t reserved_ = 0;  // of the budget, withheld from the block cache
  std::uint64_t evictions_ = 0;

  // What a guard was the last to protect. The next retire() frees it, so that no event loop does.
  std::mutex unused_mutex_;
  std::vector<Published<Evicted>::Value> unused_;
  Published<Evicted> epochs_;
};

}  // namespace ouro::engine
