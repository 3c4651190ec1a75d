// Which shards of strong buckets move, would move, or would lose their majority. Pure.
#pragma once

#include "cluster/state/state.hpp"

#include <cstddef>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster {

struct ShardName {
  std::string bucket;
  unsigned shard = 0;

  auto operator<=>(const ShardName&) const = default;
};

/// A shard whose voters are not yet the wanted ones. Both lists are empty if a move was undone and
/// the leader has still to confirm that.
struct ShardMove {
  ShardName name;
  std::vector<NodeId> to;    ///< Nodes that become voters.
  std::vector<NodeId> from;  ///< Voters that are removed afterwards.
};

/// By bucket and shard.
std::vector<ShardMove> shard_moves(const State& state);
/// The moves after committing what is staged, with `target` as the owners of the arcs in the first
/// region. They depend only on the seats.
std::vector<ShardMove> planned_shard_moves(const State& state, const std::vector<NodeId>& target);
/// How many shards must finish moving, or be sealed, before the running change can end.
std::size_t shards_awaited_by_change(const State& state);

struct ShardOutage {
  std::size_t shards = 0;
  std::size_t weakened = 0;            ///< Shards with a voter that is down.
  std::vector<ShardName> unavailable;  ///< Shards without a majority.
};

/// Nodes that were declared lost are down as well.
ShardOutage shard_outage(const State& state, const std::set<NodeId>& down);

}  // namespace ouro::cluster
