#include "strong/model/layout.hpp"

#include <algorithm>
#include <bit>
#include <numeric>

namespace ouro::strong {
namespace {

void insert_child(Splits& splits, std::uint32_t child) {
  splits.bits.at(child / 64) |= std::uint64_t{1} << (child % 64);
}

}  // namespace

void Splits::merge(const Splits& other) {
  for (std::size_t word = 0; word < bits.size(); ++word) bits[word] |= other.bits[word];
}

unsigned Splits::depth_of(std::uint32_t shard, std::uint32_t first_shards) const {
  unsigned depth = cluster::initial_depth(shard, first_shards);
  while (contains(cluster::child_shard(shard, depth))) ++depth;
  return depth;
}

Splits splits_of(const cluster::StrongBucket& bucket) {
  Splits splits;
  for (std::uint32_t child = bucket.first_shards(); child < bucket.count(); ++child)
    if (!bucket.shards[child].incoming) insert_child(splits, child);
  return splits;
}

bool KeyLayout::precedes(std::uint32_t a, std::uint32_t b) const {
  if (std::max(a, b) < first_shards) return a < b;
  return cluster::first_token_of(a, first_shards) < cluster::first_token_of(b, first_shards);
}

std::vector<std::uint32_t> KeyLayout::all() const {
  std::vector<std::uint32_t> shards(first_shards);
  std::iota(shards.begin(), shards.end(), 0);
  if (splits.empty()) return shards;
  for (std::size_t at = 0; at < shards.size(); ++at) {
    const std::uint32_t parent = shards[at];
    const unsigned last = depth_of(parent);
    for (unsigned depth = cluster::initial_depth(parent, first_shards); depth < last; ++depth)
      shards.push_back(cluster::child_shard(parent, depth));
  }
  std::ranges::sort(shards, [this](std::uint32_t a, std::uint32_t b) { return precedes(a, b); });
  return shards;
}

ring::Token KeyLayout::token_of(std::string_view key) const {
  return ring::token_of(hash_seed, bucket, ring::placement_part(key, placement));
}

std::uint32_t KeyLayout::shard_of_token(ring::Token token) const {
  std::uint32_t shard = cluster::shard_of(token, first_shards);
  for (unsigned depth = cluster::depth_for(first_shards);
       splits.contains(cluster::child_shard(shard, depth)); ++depth)
    if ((token >> (63 - depth) & 1U) != 0) shard = cluster::child_shard(shard, depth);
  return shard;
}

std::uint32_t KeyLayout::shard_of(std::string_view key) const {
  return is_single() ? 0 : shard_of_token(token_of(key));
}

bool KeyLayout::is_partition(std::string_view prefix) const {
  return !placement.empty() && prefix.contains(placement);
}

std::vector<std::uint32_t> KeyLayout::shards_of(std::string_view prefix) const {
  if (is_partition(prefix)) return {shard_of(prefix)};
  return all();
}

KeyLayout KeyLayout::with(const Splits& other) const {
  return {bucket, placement, hash_seed, first_shards, other};
}

void KeyLayout::learn(std::uint32_t child) {
  if (child >= cluster::shards_max) return;
  // In each doubling, the ancestor is the shard whose number has the same low bits.
  for (std::uint32_t count = first_shards; count <= child; count *= 2)
    insert_child(splits, child % count + count);
}

}  // namespace ouro::strong
