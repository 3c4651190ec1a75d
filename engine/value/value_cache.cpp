#include "engine/value/value_cache.hpp"

#include <iterator>

namespace ouro::engine {
namespace {

/// With the nodes of the list and the index, and the reference count.
std::size_t cached_size(const SharedBytes& value) { return value.size() + 192; }

}  // namespace

std::size_t ValueCache::Hash::operator()(const Key& key) const noexcept {
  constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;
  return (key.first * golden_ratio + key.second) * golden_ratio;
}

std::optional<SharedBytes> ValueCache::find(Key key) {
  Shard& shard = shard_of(key);
  const std::lock_guard lock(shard.mutex);
  const auto found = shard.index.find(key);
  if (found == shard.index.end()) return std::nullopt;
  shard.entries.splice(shard.entries.begin(), shard.entries, found->second);
  return found->second->second;
}

void ValueCache::insert(Key key, const SharedBytes& value, bool may_evict) {
  Shard& shard = shard_of(key);
  Entries evicted;
  const std::lock_guard lock(shard.mutex);
  if (cached_size(value) > shard.capacity / 2) return;
  if (!may_evict && shard.bytes + cached_size(value) > shard.capacity) return;
  const auto [slot, is_new] = shard.index.try_emplace(key);
  if (!is_new) return;
  slot->second = shard.entries.emplace(shard.entries.begin(), key, value);
  shard.bytes += cached_size(value);
  shard.trim(evicted);
}

void ValueCache::set_capacity(std::size_t bytes) {
  for (Shard& shard : shards_) {
    Entries evicted;
    const std::lock_guard lock(shard.mutex);
    shard.capacity = bytes / shards_.size();
    shard.trim(evicted);
  }
}

void ValueCache::Shard::trim(Entries& evicted) {
  while (bytes > capacity) {
    bytes -= cached_size(entries.back().second);
    index.erase(entries.back().first);
    evicted.splice(evicted.end(), entries, std::prev(entries.end()));
  }
}

}  // namespace ouro::engine
