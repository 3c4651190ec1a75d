// What the cluster metadata records about a strong bucket: its eras and where its shards are.
#pragma once

#include "base/node_id.hpp"
#include "ring/token.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::cluster {

/// The high 20 bits of a revision. The metadata issues each era once, in ascending order, from 1.
using Era = std::uint32_t;
constexpr Era era_max = (Era{1} << 20) - 1;

constexpr unsigned shards_max = 64;
/// Shard replicas on one node, over all buckets.
constexpr std::size_t shard_replicas_max = 256;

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

  bool operator==(const ShardPlacement&) const = default;
};

enum class StrongPhase : std::uint8_t {
  creating,  ///< The name is suspended; there are no shards yet.
  active,
  dropping,  ///< Its shards are being sealed.
};

struct StrongBucket {
  StrongPhase phase = StrongPhase::creating;
  Epoch since = 0;        ///< When the phase began.
  Era first_era = 0;      ///< Identifies the bucket among all that ever had its name.
  Era era = 0;            ///< Of new revisions.
  Era recovered_era = 0;  ///< Of the last forced recovery; 0 if there was none.
  std::vector<ShardPlacement> shards;

  bool operator==(const StrongBucket&) const = default;
};

/// The shard of a token: its top bits. `shards` is a power of two.
constexpr unsigned shard_of(ring::Token token, unsigned shards) {
  return shards <= 1 ? 0 : static_cast<unsigned>(token >> (64 - std::countr_zero(shards)));
}

}  // namespace ouro::cluster
