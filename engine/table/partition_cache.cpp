#include "engine/table/partition_cache.hpp"

#include <algorithm>
#include <utility>

namespace ouro::engine {
namespace {

/// The list node, the reference count and the allocator's headers.
constexpr std::size_t partition_overhead = 128;
/// The block cache is resized in this many steps, because a resize abandons a partly filled chunk.
constexpr std::size_t budget_steps = 64;

}  // namespace

FilterPartition::FilterPartition(std::optional<Filter> decoded)
    : CachedPartition(partition_overhead + sizeof(FilterPartition) +
                      (decoded ? decoded->memory() : 0)),
      filter(std::move(decoded)) {}

IndexPartition::IndexPartition(Index decoded, BlockCache& cache)
    : CachedPartition(partition_overhead + sizeof(IndexPartition) + decoded.memory() +
                      decoded.count() * sizeof(BlockSlot)),
      slots(decoded.count()),
      index(std::move(decoded)),
      blocks(cache) {
  blocks.adopt(slots);
}

IndexPartition::~IndexPartition() { blocks.forget(slots); }

PartitionCache::PartitionCache(BlockCache& blocks)
    : blocks_(blocks),
      budget_(blocks.capacity()),
      epochs_([this](Published<Evicted>::Value unused) {
        const std::lock_guard lock(unused_mutex_);
        unused_.push_back(std::move(unused));
      }) {}

std::shared_ptr<const CachedPartition> PartitionCache::insert(
    PartitionSlot& slot, std::shared_ptr<CachedPartition> partition) {
  Evicted evicted;
  {
    const std::lock_guard lock(mutex_);
    if (const CachedPartition* const first = slot.load()) return *first->position_;
    bytes_ += partition->bytes_;
    evicted = evict_locked();
    partition->slot_ = &slot;
    partition->position_ = queue_.insert(queue_.end(), partition);
    slot.store(partition.get());
    if (std::min(bytes_, capacity_locked()) > reserved_) resize_blocks_locked();
  }
  retire(std::move(evicted));
  return partition;
}

void PartitionCache::forget(std::span<PartitionSlot> slots) {
  Evicted removed;  // freed after the lock
  const std::lock_guard lock(mutex_);
  for (const PartitionSlot& slot : slots)
    if (const CachedPartition* const partition = slot.load())
      removed.push_back(remove_locked(*partition));
  if (bytes_ + 2 * (budget_ / budget_steps + 1) < reserved_) resize_blocks_locked();
}

void PartitionCache::set_budget(std::size_t bytes) {
  Evicted evicted;
  {
    const std::lock_guard lock(mutex_);
    budget_ = bytes;
    evicted = evict_locked();
    resize_blocks_locked();
  }
  retire(std::move(evicted));
}

PartitionCache::Usage PartitionCache::usage() const {
  const std::lock_guard lock(mutex_);
  return {bytes_, capacity_locked(), evictions_};
}

bool PartitionCache::has_room() const {
  const Usage now = usage();
  return now.bytes < now.capacity / 2;
}

std::shared_ptr<CachedPartition> PartitionCache::remove_locked(const CachedPartition& partition) {
  std::shared_ptr<CachedPartition> removed = std::move(*partition.position_);
  queue_.erase(removed->position_);
  removed->slot_->store(nullptr);
  bytes_ -= removed->bytes_;
  return removed;
}

PartitionCache::Evicted PartitionCache::evict_locked() {
  Evicted evicted;
  // One round of second chances at most, because readers keep setting the bits.
  std::size_t chances = queue_.size();
  while (bytes_ > capacity_locked() && !queue_.empty()) {
    if (chances > 0 && queue_.front()->referenced_.exchange(false, std::memory_order_relaxed)) {
      --chances;
      queue_.splice(queue_.end(), queue_, queue_.begin());
    } else {
      evicted.push_back(remove_locked(*queue_.front()));
    }
  }
  evictions_ += evicted.size();
  return evicted;
}

void PartitionCache::resize_blocks_locked() {
  const std::size_t step = budget_ / budget_steps + 1;
  reserved_ = std::min(capacity_locked(), (bytes_ + step - 1) / step * step);
  blocks_.set_capacity(budget_ - reserved_);
}

// Published keeps a replaced value until all readings that began before have ended. The slots are
// already empty, so later guards cannot reach these partitions.
void PartitionCache::retire(Evicted evicted) {
  if (!evicted.empty()) {
    epochs_.publish(std::make_shared<const Evicted>(std::move(evicted)));
    epochs_.publish(nullptr);
  }
  std::vector<Published<Evicted>::Value> unused;  // freed after the lock
  const std::lock_guard lock(unused_mutex_);
  unused.swap(unused_);
}

}  // namespace ouro::engine
