#include "cluster/planning/blocked_moves.hpp"

#include "base/check.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::cluster {

BlockedMoves::BlockedMoves(const State& state, const ArcLists& lists, std::set<NodeId> down)
    : state_(state), lists_(lists), down_(std::move(down)), confirmations_(state, lists) {
  check(state.change.has_value());
  std::erase_if(down_, [&state](NodeId node) { return state.members.at(node).lost; });
  unreachable_ = unreachable_regions(state, [this](NodeId node) { return down_.contains(node); });
}

bool BlockedMoves::is_up(NodeId node) const {
  const Member* const known = member(state_, node);
  return known != nullptr && !known->lost && !down_.contains(node);
}

bool BlockedMoves::has_sources(ring::Arc arc, unsigned family) const {
  if (lists_.receivers(arc, family).empty()) return true;
  const ListPair pair = lists_.lists(arc, family);
  const auto is_cut = [this](NodeId node) {
    return unreachable_.contains(region_of(state_, node));
  };
  const bool is_regional = !unreachable_.empty() && lists_.is_regional_move(arc, family);
  const auto is_met = [&](const SourceQuorum& quorum) {
    if (is_regional && std::ranges::any_of(quorum.nodes, is_cut)) return true;
    const auto up =
        std::ranges::count_if(quorum.nodes, [this](NodeId node) { return is_up(node); });
    return std::cmp_greater_equal(up, quorum.needed) ||
           std::ranges::find_first_of(quorum.nodes, down_) == quorum.nodes.end();
  };
  return std::ranges::all_of(
      source_quorums(state_, family, pair.old_list, excused_owners(state_, pair, arc)), is_met);
}

bool BlockedMoves::has_witnesses(ring::Arc arc, unsigned family) const {
  return std::ranges::all_of(lists_.new_layout(family), [&](const RegionReplicas& part) {
    std::size_t able = lists_.in_region(lists_.receivers(arc, family), part.region).size();
    bool any_down = false;
    for (const NodeId node : lists_.in_region(lists_.witnesses(arc, family), part.region)) {
      if (is_up(node) || state_.change->arcs[arc].covered.contains(node))
        ++able;
      else
        any_down = any_down || down_.contains(node);
    }
    return !any_down || able >= lists_.holders(family, part.region);
  });
}

std::set<NodeId> BlockedMoves::awaited(ring::Arc arc, unsigned family) {
  const ListPair pair = lists_.lists(arc, family);
  std::set<NodeId> nodes;
  for (const NodeId node : pair.old_list)
    if (down_.contains(node)) nodes.insert(node);
  if (nodes.empty()) return nodes;
  const bool can_copy =
      pair.reads_new() || (has_sources(arc, family) && has_witnesses(arc, family));
  if (!can_copy) return nodes;
  if (confirmations_.is_met(arc, family, [this](NodeId node) { return is_up(node); })) return {};
  // A refusal must not advise giving up a region if the nodes outside it would do.
  const auto is_near = [this](NodeId node) {
    return !unreachable_.contains(region_of(state_, node));
  };
  if (confirmations_.is_met(arc, family, is_near))
    std::erase_if(nodes, [&is_near](NodeId node) { return !is_near(node); });
  return nodes;
}

bool BlockedMoves::waits(ring::Arc arc) {
  if (down_.empty()) return false;
  return std::ranges::any_of(lists_.receivers(arc),
                             [this](NodeId node) { return down_.contains(node); }) ||
         std::ranges::any_of(lists_.families(),
                             [&](unsigned family) { return !awaited(arc, family).empty(); });
}

void BlockedMoves::add_shards(Blockage& blockage) const {
  for (const auto& [name, bucket] : state_.strong)
    for (const ShardPlacement& shard : bucket.shards) {
      const auto up =
          std::ranges::count_if(shard.voters, [this](NodeId node) { return is_up(node); });
      if (shard.settled || 2 * up > std::ssize(shard.voters) || has_lost_majority(state_, shard))
        continue;
      blockage.strong.insert(name);
      for (const NodeId node : shard.voters)
        if (down_.contains(node)) blockage.nodes.insert(node);
    }
}

Blockage BlockedMoves::all() {
  Blockage blockage;
  if (down_.empty()) return blockage;
  for (ring::Arc arc = 0; arc < state_.arc_count(); ++arc) {
    if (state_.change->arcs[arc].phase == ArcPhase::after) continue;
    for (const unsigned family : lists_.families()) {
      std::set<NodeId> nodes = awaited(arc, family);
      if (nodes.empty()) continue;
      blockage.nodes.merge(nodes);
      blockage.arcs.insert(arc);
      blockage.families.insert(family);
    }
    if (!blockage.rebuilds_others && !blockage.arcs.contains(arc))
      blockage.rebuilds_others =
          !std::ranges::all_of(lists_.outgoing(arc), [this](NodeId node) { return is_up(node); });
  }
  add_shards(blockage);
  return blockage;
}

bool needs_every_replica(const State& state, const BucketProperties& bucket) {
  if (bucket.conflicts == Conflicts::strong) return bucket.n < 3;
  return relies_on_every_replica(state, bucket) ||
         std::ranges::contains(effective_layout(bucket, state.table.first), 1U, &RegionReplicas::n);
}

}  // namespace ouro::cluster
