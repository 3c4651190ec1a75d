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

/// The copy of a shard to a new replica in another region.
struct ShardCrossing {
  ShardName name;
  RegionId from{};
  RegionId to{};
};

/// By bucket and shard.
std::vector<ShardMove> shard_moves(const State& state);
/// The moves after committing what is staged, with `target` as the owners of the arcs in the first
/// region. They depend only on the seats.
std::vector<ShardMove> planned_shard_moves(const State& state, const std::vector<NodeId>& target);
/// `state` with its shards placed on the seats of `table`.
State with_shards_placed(State state, Table table);
/// The copies between regions that the unsettled shards of `after` need. A shard's leader sends it
/// to each new replica; the leader is taken from `before`.
std::vector<ShardCrossing> shard_crossings(const State& before, const State& after);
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
