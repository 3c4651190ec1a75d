// What the cluster metadata records about a strong bucket: its eras and where its shards are.
#pragma once

#include "base/node_id.hpp"
#include "ring/token.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::cluster {

/// The high 20 bits of a revision. The metadata issues each era once, in ascending order, from 1.
using Era = std::uint32_t;
constexpr Era era_max = (Era{1} << 20) - 1;

constexpr unsigned shards_max = 256;
/// The limit below Feature::shard_growth.
constexpr unsigned fixed_shards_max = 64;
/// BucketProperties::shard_mib of a new bucket that grows by size.
constexpr std::uint32_t shard_mib_default = 2048;
constexpr std::uint32_t shard_mib_max = std::uint32_t{1} << 20;
/// Shard replicas on one node, over all buckets. Repairs may exceed it.
constexpr std::size_t shard_replicas_max = 2048;
/// Growth by size leaves the rest for new buckets, restores and the replicas of lost nodes.
constexpr std::size_t grown_shard_replicas_max = 1024;
/// The only limit below Feature::soft_replica_limit.
constexpr std::size_t hard_shard_replicas_max = 256;

// A shard owns the tokens that share its `depth` top bits. A split raises the depth by one, and
// gives the upper half of the tokens to a child. All shard counts are powers of two.

/// The depth of each of `shards` equal shards.
constexpr unsigned depth_for(unsigned shards) {
  return shards <= 1 ? 0 : static_cast<unsigned>(std::countr_zero(shards));
}

/// The shard that takes half of the tokens when `shard` splits at `depth`.
constexpr unsigned child_shard(unsigned shard, unsigned depth) { return shard + (1U << depth); }
/// For a shard that a split has created.
constexpr unsigned parent_shard(unsigned child) { return child - std::bit_floor(child); }
/// The depth of a shard that has not split yet.
constexpr unsigned initial_depth(unsigned shard, unsigned first_shards) {
  return depth_for(shard < first_shards ? first_shards : 2 * std::bit_floor(shard));
}

/// The shard of a token before any split: its top bits.
constexpr unsigned shard_of(ring::Token token, unsigned first_shards) {
  return first_shards <= 1 ? 0 : static_cast<unsigned>(token >> (64 - depth_for(first_shards)));
}

/// The shard of a token if all shards have `depth`. So a shard of that depth owns the token if
/// this is its number.
constexpr unsigned shard_at_depth(ring::Token token, unsigned first_shards, unsigned depth) {
  unsigned shard = shard_of(token, first_shards);
  for (unsigned bit = depth_for(first_shards); bit < depth; ++bit)
    if ((token >> (63 - bit) & 1) != 0) shard = child_shard(shard, bit);
  return shard;
}

/// The lowest token of a shard. Splits do not change it.
constexpr ring::Token first_token_of(unsigned shard, unsigned first_shards) {
  const unsigned first_depth = depth_for(first_shards);
  ring::Token token = first_depth == 0 ? 0 : ring::Token{shard} << (64 - first_depth);
  for (unsigned bit = first_depth; shard >> bit != 0; ++bit)
    token |= ring::Token{shard >> bit & 1} << (63 - bit);
  return token;
}

/// One Raft group. Node lists are ascending unless noted.
struct ShardPlacement {
  Era group = 0;  ///< The era in which the group was founded or last recovered; its Raft group id.
  std::vector<NodeId> founders;  ///< The first voters of that group.
  std::vector<NodeId> wanted;    ///< The voters it should have, the preferred leader first.
  Epoch wanted_at = 0;           ///< The epoch at which the set `wanted` last changed.
  std::vector<NodeId> voters;    ///< As last reported by its leader.
  /// The nodes that keep a replica: `voters`, and every node that was wanted since that report.
  std::vector<NodeId> replicas;
  bool settled = false;  ///< Its leader has reported `wanted` as its only members.
  bool sealed = false;   ///< It has logged that it serves no more requests.
  /// A child of the running doubling whose parent has not reported the split. It may serve already.
  bool incoming = false;

  bool operator==(const ShardPlacement&) const = default;
};

/// Whether the cluster must meet a table's encryption and recovery settings, or only records them.
enum class AwsSettings : std::uint8_t { enforce, record };

enum class StrongPhase : std::uint8_t {
  creating,  ///< The name is suspended; there are no shards yet.
  active,
  dropping,  ///< Its shards are being sealed.
};

struct StrongBucket {
  StrongPhase phase = StrongPhase::creating;
  Epoch since = 0;                     ///< When the phase began.
  Era first_era = 0;                   ///< Identifies the bucket among all that ever had its name.
  Era era = 0;                         ///< Of new revisions.
  Era recovered_era = 0;               ///< Of the last forced recovery; 0 if there was none.
  std::vector<ShardPlacement> shards;  ///< By number, including the incoming ones.
  unsigned doublings = 0;              ///< Including a running one.

  /// Including the incoming shards.
  unsigned count() const { return static_cast<unsigned>(shards.size()); }
  /// The number of shards at the bucket's creation.
  unsigned first_shards() const { return count() >> doublings; }
  bool is_growing() const { return std::ranges::any_of(shards, &ShardPlacement::incoming); }
  /// Whether `shard` has an incoming child, which is child_shard(shard, depth(shard)).
  bool should_split(unsigned shard) const {
    return shard < count() / 2 && shards[shard + count() / 2].incoming;
  }
  /// A minimum: a shard reports its split only after the cleanup.
  unsigned depth(unsigned shard) const {
    return depth_for(count()) - (should_split(shard) ? 1 : 0);
  }
  /// The owner of `token` by the reported splits; never an incoming shard. Needs shards.
  unsigned shard_of(ring::Token token) const {
    const unsigned shard = shard_at_depth(token, first_shards(), depth_for(count()));
    return shards[shard].incoming ? parent_shard(shard) : shard;
  }

  bool operator==(const StrongBucket&) const = default;
};

}  // namespace ouro::cluster
