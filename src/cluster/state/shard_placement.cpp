#include "cluster/state/shard_placement.hpp"

#include "cluster/state/layouts.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

namespace ouro::cluster {
namespace {

using NodeList = std::vector<NodeId>;

bool is_listed(const NodeList& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

NodeList ascending(NodeList nodes) {
  std::ranges::sort(nodes);
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

/// Greedy placement. Every move strictly improves the zone spread or the balance, so it ends.
class ShardBalancer {
 public:
  explicit ShardBalancer(const State& state) {
    for (const auto& [node, seat] : (state.change ? state.change->target : state.table).seats)
      if (!state.members.at(node).lost && seat.weight > 0) nodes_[node].seat = &seat;
  }

  /// Counts the members of `list` that stay, and removes the others.
  void keep(NodeList& list, const Layout& layout) {
    NodeList kept;
    for (const NodeId node : list) {
      if (!nodes_.contains(node)) continue;
      const auto part = std::ranges::find(layout, region(node), &RegionReplicas::region);
      if (part == layout.end() || count_in(kept, part->region) >= part->n) continue;
      kept.push_back(node);
      ++nodes_.at(node).replicas;
    }
    list = std::move(kept);
  }

  void fill(NodeList& list, const Layout& layout) {
    for (const RegionReplicas& part : layout) {
      while (count_in(list, part.region) < part.n) {
        const std::optional<NodeId> best = best_addition(list, part.region);
        if (!best) break;
        list.push_back(*best);
        ++nodes_.at(*best).replicas;
      }
    }
  }

  /// Replaces at most one member: the most loaded one that has a better substitute.
  bool improve(NodeList& list) {
    NodeList by_load = list;
    std::ranges::stable_sort(
        by_load, [this](NodeId a, NodeId b) { return lighter(&Load::replicas, b, 0, a, 0); });
    for (const NodeId member : by_load) {
      NodeList rest = list;
      std::erase(rest, member);
      const std::optional<NodeId> best = best_addition(rest, region(member), member);
      if (!best) continue;
      const std::size_t before = in_zone_of(rest, member), after = in_zone_of(rest, *best);
      if (after > before || (after == before && !lighter(&Load::replicas, *best, 1, member, 0)))
        continue;
      --nodes_.at(member).replicas;
      ++nodes_.at(*best).replicas;
      *std::ranges::find(list, member) = *best;
      return true;
    }
    return false;
  }

  /// First moves a member in `home` to the front, if there is one.
  void count_leader(NodeList& list, std::optional<RegionId> home) {
    const auto at_home =
        std::ranges::find_if(list, [&](NodeId node) { return region(node) == home; });
    if (at_home != list.end()) std::iter_swap(list.begin(), at_home);
    ++nodes_.at(list.front()).leaders;
  }

  /// Moves a less loaded member to the front, if there is one. A leader in `home` stays there.
  bool improve_leader(NodeList& list, std::optional<RegionId> home) {
    const auto best = std::ranges::min_element(list, [&](NodeId a, NodeId b) {
      if ((region(a) == home) != (region(b) == home)) return region(a) == home;
      return lighter(&Load::leaders, a, 1, b, 1);
    });
    if (!lighter(&Load::leaders, *best, 1, list.front(), 0)) return false;
    --nodes_.at(list.front()).leaders;
    ++nodes_.at(*best).leaders;
    std::iter_swap(list.begin(), best);
    return true;
  }

 private:
  struct Load {
    const Seat* seat = nullptr;
    std::uint64_t replicas = 0;
    std::uint64_t leaders = 0;
  };

  /// Whether `a` with `more_a` additional units has less per weight than `b` with `more_b`.
  bool lighter(std::uint64_t Load::*what, NodeId a, unsigned more_a, NodeId b,
               unsigned more_b) const {
    const Load &first = nodes_.at(a), &second = nodes_.at(b);
    return (first.*what + more_a) * second.seat->weight <
           (second.*what + more_b) * first.seat->weight;
  }

  RegionId region(NodeId node) const { return nodes_.at(node).seat->region; }

  std::size_t count_in(const NodeList& list, RegionId wanted) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(list, [&](NodeId member) { return region(member) == wanted; }));
  }

  std::size_t in_zone_of(const NodeList& list, NodeId node) const {
    return static_cast<std::size_t>(std::ranges::count_if(list, [&](NodeId member) {
      return region(member) == region(node) &&
             nodes_.at(member).seat->zone == nodes_.at(node).seat->zone;
    }));
  }

  std::optional<NodeId> best_addition(const NodeList& list, RegionId wanted,
                                      NodeId except = {}) const {
    std::optional<NodeId> best;
    std::size_t best_shared = 0;
    for (const auto& [node, load] : nodes_) {
      if (node == except || load.seat->region != wanted || is_listed(list, node)) continue;
      const std::size_t shared = in_zone_of(list, node);
      if (best && (shared > best_shared ||
                   (shared == best_shared && !lighter(&Load::replicas, node, 1, *best, 1))))
        continue;
      best = node;
      best_shared = shared;
    }
    return best;
  }

  std::map<NodeId, Load> nodes_;
};

struct ShardChoice {
  ShardPlacement* shard;
  Layout layout;
  std::optional<RegionId> home;
  NodeList wanted;
};

// Ordered by shard number first, so that moves are spread over the buckets.
std::vector<ShardChoice> active_shards(State& state) {
  std::vector<ShardChoice> choices;
  auto& buckets = state.strong.edit();
  const RegionId first = (state.change ? state.change->target : state.table).first;
  for (unsigned number = 0; number < shards_max; ++number)
    for (auto& [name, bucket] : buckets) {
      if (bucket.phase != StrongPhase::active || number >= bucket.shards.size()) continue;
      const BucketProperties& properties = state.buckets.at(name).properties;
      choices.push_back({&bucket.shards[number], effective_layout(properties, first),
                         properties.home, bucket.shards[number].wanted});
    }
  return choices;
}

void record_choice(ShardChoice& choice, Epoch epoch) {
  ShardPlacement& shard = *choice.shard;
  const NodeList members = ascending(choice.wanted);
  if (shard.wanted.empty()) {
    shard.founders = shard.voters = shard.replicas = members;
    shard.wanted_at = epoch;
    shard.settled = true;
  } else if (members != ascending(shard.wanted)) {
    shard.replicas.insert(shard.replicas.end(), members.begin(), members.end());
    shard.replicas = ascending(std::move(shard.replicas));
    shard.wanted_at = epoch;
    shard.settled = false;
  }
  shard.wanted = std::move(choice.wanted);
}

}  // namespace

void place_shards(State& state, Rebalance rebalance) {
  if (state.strong.empty()) return;
  ShardBalancer balancer(state);
  std::vector<ShardChoice> choices = active_shards(state);
  for (ShardChoice& choice : choices) balancer.keep(choice.wanted, choice.layout);
  for (ShardChoice& choice : choices) balancer.fill(choice.wanted, choice.layout);
  // A shard whose regions have only lost nodes keeps its placement until they are replaced.
  std::erase_if(choices, [](const ShardChoice& choice) { return choice.wanted.empty(); });
  for (bool moved = rebalance == Rebalance::yes; moved;) {
    moved = false;
    for (ShardChoice& choice : choices) moved = balancer.improve(choice.wanted) || moved;
  }
  for (ShardChoice& choice : choices) balancer.count_leader(choice.wanted, choice.home);
  for (bool moved = true; moved;) {
    moved = false;
    for (ShardChoice& choice : choices)
      if (rebalance == Rebalance::yes || choice.wanted != choice.shard->wanted)
        moved = balancer.improve_leader(choice.wanted, choice.home) || moved;
  }
  for (ShardChoice& choice : choices) record_choice(choice, state.epoch);
}

std::size_t most_shard_replicas(const State& state) {
  std::map<NodeId, std::size_t> replicas;
  std::size_t most = 0;
  for (const auto& [name, bucket] : state.strong)
    for (const ShardPlacement& shard : bucket.shards)
      for (const NodeId node : shard.wanted) most = std::max(most, ++replicas[node]);
  return most;
}

bool has_lost_majority(const State& state, const ShardPlacement& shard) {
  const auto left = std::ranges::count_if(shard.voters, [&](NodeId node) {
    const Member* const known = member(state, node);
    return known != nullptr && !known->lost;
  });
  return 2 * static_cast<std::size_t>(left) <= shard.voters.size();
}

std::optional<Layout> with_another_replica(const State& state, Layout layout) {
  RegionReplicas* best = nullptr;
  for (RegionReplicas& part : layout) {
    const auto nodes = std::ranges::count_if(
        ring_members(state.table.seats, part.region),
        [&](const ring::Member& owner) { return !state.members.at(owner.id).lost; });
    if (std::cmp_greater(nodes, part.n) && (best == nullptr || part.n < best->n)) best = &part;
  }
  if (best == nullptr) return std::nullopt;
  ++best->n;
  return layout;
}

std::set<unsigned> keyless_families(const State& state) {
  std::set<unsigned> keyless;
  if (state.layouts.empty()) return keyless;
  for (const auto& [name, strong] : state.strong)
    if (const BucketProperties properties = bucket(state, name); !properties.regions.empty())
      keyless.insert(properties.family());
  for (const auto& [name, other] : bucket_classes(state))
    if (!other.dropped && other.properties.conflicts != Conflicts::strong)
      keyless.erase(other.properties.family());
  return keyless;
}

std::vector<const ShardPlacement*> pending_shards(const State& state) {
  std::vector<const ShardPlacement*> pending;
  for (const auto& [name, bucket] : state.strong)
    for (const ShardPlacement& shard : bucket.shards) {
      const bool done = bucket.phase == StrongPhase::dropping ? shard.sealed : shard.settled;
      if (!done && !has_lost_majority(state, shard)) pending.push_back(&shard);
    }
  return pending;
}

bool shards_are_moving(const State& state) {
  const auto moves = [&](const ShardPlacement& shard) {
    return !shard.settled && !has_lost_majority(state, shard);
  };
  return std::ranges::any_of(state.strong, [&](const auto& entry) {
    return entry.second.phase == StrongPhase::dropping ||
           std::ranges::any_of(entry.second.shards, moves);
  });
}

}  // namespace ouro::cluster
