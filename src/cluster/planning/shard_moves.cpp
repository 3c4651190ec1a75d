#include "cluster/planning/shard_moves.hpp"

#include "cluster/state/layouts.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {
namespace {

std::vector<NodeId> nodes_except(std::vector<NodeId> nodes, const std::vector<NodeId>& others) {
  std::erase_if(nodes, [&others](NodeId node) { return std::ranges::count(others, node) > 0; });
  std::ranges::sort(nodes);
  return nodes;
}

}  // namespace

std::vector<ShardMove> shard_moves(const State& state) {
  std::vector<ShardMove> moves;
  for (const auto& [name, bucket] : state.strong)
    for (unsigned number = 0; number < bucket.shards.size(); ++number) {
      const ShardPlacement& shard = bucket.shards[number];
      if (bucket.phase != StrongPhase::active || shard.settled) continue;
      moves.push_back({{name, number},
                       nodes_except(shard.wanted, shard.voters),
                       nodes_except(shard.voters, shard.wanted)});
    }
  return moves;
}

std::vector<ShardMove> planned_shard_moves(const State& state, const std::vector<NodeId>& target) {
  if (state.strong.empty()) return {};
  return shard_moves(with_shards_placed(state, table_after(state, target, {})));
}

State with_shards_placed(State state, Table table) {
  state.table = std::move(table);
  place_shards(state, Rebalance::yes);
  return state;
}

std::vector<ShardCrossing> shard_crossings(const State& before, const State& after) {
  const auto survives = [&after](NodeId node) {
    const Member* const known = member(after, node);
    return known != nullptr && !known->lost;
  };
  std::vector<ShardCrossing> crossings;
  for (const ShardMove& move : shard_moves(after)) {
    const auto bucket = before.strong.find(move.name.bucket);
    if (bucket == before.strong.end()) continue;
    const ShardPlacement& shard = bucket->second.shards.at(move.name.shard);
    const std::vector<NodeId>& preferred = shard.settled ? shard.wanted : shard.voters;
    const auto leader = std::ranges::find_if(preferred, survives);
    if (leader == preferred.end()) continue;
    for (const NodeId node : move.to) {
      const RegionId from = region_of(before, *leader), to = region_of(before, node);
      if (from != to) crossings.push_back({move.name, from, to});
    }
  }
  return crossings;
}

std::size_t shards_awaited_by_change(const State& state) {
  if (!state.change || state.change->bucket) return 0;
  return pending_shards(state).size();
}

ShardOutage shard_outage(const State& state, const std::set<NodeId>& down) {
  const auto is_up = [&](NodeId node) {
    const Member* const known = member(state, node);
    return known != nullptr && !known->lost && !down.contains(node);
  };
  ShardOutage outage;
  for (const auto& [name, bucket] : state.strong)
    for (unsigned number = 0; number < bucket.shards.size(); ++number) {
      const std::vector<NodeId>& voters = bucket.shards[number].voters;
      const auto up = static_cast<std::size_t>(std::ranges::count_if(voters, is_up));
      ++outage.shards;
      if (up < voters.size()) ++outage.weakened;
      if (2 * up <= voters.size()) outage.unavailable.push_back({name, number});
    }
  return outage;
}

}  // namespace ouro::cluster
