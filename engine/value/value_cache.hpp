// Caches values that lookups have read from value files, and the dictionaries of those files.
#pragma once

#include "base/shared_bytes.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>

namespace ouro::engine {

/// A sharded LRU cache, bounded in bytes. Empty until it is given a capacity. Thread-safe.
class ValueCache {
 public:
  /// A file number and an offset. Numbers are never reused, so entries never become wrong.
  using Key = std::pair<std::uint64_t, std::uint64_t>;

  std::optional<SharedBytes> find(Key key);
  /// Ignores a value that would take more than half of its shard.
  /// Without `may_evict`, also one for which there is no room.
  void insert(Key key, const SharedBytes& value, bool may_evict = true);
  void set_capacity(std::size_t bytes);

 private:
  struct Hash {
    std::size_t operator()(const Key& key) const noexcept;
  };
  using Entries = std::list<std::pair<Key, SharedBytes>>;
  struct alignas(64) Shard {
    /// Moves what exceeds the capacity to `evicted`, to be freed without the lock.
    void trim(Entries& evicted);

    std::mutex mutex;
    Entries entries;  // most recently used first
    std::unordered_map<Key, Entries::iterator, Hash> index;
    std::size_t bytes = 0, capacity = 0;
  };

  Shard& shard_of(Key key) { return shards_[(Hash()(key) >> 32) % shards_.size()]; }

  std::array<Shard, 8> shards_;
};

}  // namespace ouro::engine
