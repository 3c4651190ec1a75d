#include "cluster/state/shard_placement.hpp"

#include "base/feature.hpp"
#include "cluster/state/layouts.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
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

/// What the balancer evens out. It indexes ShardCounts.
enum ShardRole : std::uint8_t { as_replica, as_leader };
using ShardCounts = std::array<std::uint64_t, 2>;

/// An active bucket, and what each node has of it.
struct BucketSpread {
  StrongBucket* bucket = nullptr;
  Layout layout{};
  std::optional<RegionId> home{};
  std::map<NodeId, ShardCounts> counts{};
};

struct ShardChoice {
  ShardPlacement* shard;
  BucketSpread* spread;
  NodeList wanted;
};

/// The cost of a node's last replica or leader of a bucket. It rises with each that the node gets.
struct PlacementCost {
  /// Relative to the node's share of the bucket. The totals alone decide which nodes round their
  /// share up; otherwise all small buckets would go to the nodes with the most weight.
  enum class Share : std::uint8_t { within, rounded_up, exceeded };

  Share share = Share::rounded_up;
  std::uint64_t of_bucket = 0;
  std::uint64_t total = 0;
  std::uint64_t weight = 1;

  [[nodiscard]] std::strong_ordering compare_in_bucket(const PlacementCost& other) const {
    if (share != other.share || share == Share::rounded_up) return share <=> other.share;
    return of_bucket * other.weight <=> other.of_bucket * weight;
  }
  bool operator<(const PlacementCost& other) const {
    const std::strong_ordering order = compare_in_bucket(other);
    return std::is_eq(order) ? total * other.weight < other.total * weight : std::is_lt(order);
  }
};

/// Greedy placement. Its goals are the zone spread, the balance of each bucket, and that of the
/// totals. Every move improves one of them and harms no earlier one, so it ends.
class ShardBalancer {
 public:
  /// The last goal that justifies a move.
  enum class Goal : bool { bucket, total };

  ShardBalancer(const State& state, bool by_bucket) : by_bucket_(by_bucket) {
    for (const auto& [node, seat] : (state.change ? state.change->target : state.table).seats) {
      if (state.members.at(node).lost || seat.weight == 0) continue;
      nodes_[node].seat = &seat;
      weights_[seat.region] += seat.weight;
    }
  }

  /// Counts the members that stay, and removes the others.
  void keep(ShardChoice& choice) {
    const Layout& layout = choice.spread->layout;
    NodeList kept;
    for (const NodeId node : choice.wanted) {
      if (!nodes_.contains(node)) continue;
      const auto part = std::ranges::find(layout, region(node), &RegionReplicas::region);
      if (part == layout.end() || count_in(kept, part->region) >= part->n) continue;
      kept.push_back(node);
      add(*choice.spread, as_replica, node);
    }
    choice.wanted = std::move(kept);
  }

  void fill(ShardChoice& choice) {
    BucketSpread& spread = *choice.spread;
    for (const RegionReplicas& part : spread.layout) {
      while (count_in(choice.wanted, part.region) < part.n) {
        const std::optional<NodeId> best = best_addition(spread, choice.wanted, part.region);
        if (!best) break;
        choice.wanted.push_back(*best);
        add(spread, as_replica, *best);
      }
    }
  }

  /// Replaces at most one member: the most loaded one that has a better substitute.
  bool improve(ShardChoice& choice, Goal goal, const std::set<RegionId>& skipped) {
    BucketSpread& spread = *choice.spread;
    NodeList by_load = choice.wanted;
    std::ranges::stable_sort(by_load, [&](NodeId a, NodeId b) {
      return cost(spread, as_replica, b, 0) < cost(spread, as_replica, a, 0);
    });
    for (const NodeId member : by_load) {
      if (!choice.shard->wanted.empty() && skipped.contains(region(member))) continue;
      NodeList rest = choice.wanted;
      std::erase(rest, member);
      const std::optional<NodeId> best = best_addition(spread, rest, region(member), member);
      if (!best) continue;
      const PlacementCost saved = cost(spread, as_replica, member, 0);
      const PlacementCost added = cost(spread, as_replica, *best, 1);
      const bool evens =
          goal == Goal::total ? added < saved : std::is_lt(added.compare_in_bucket(saved));
      const std::size_t before = in_zone_of(rest, member), after = in_zone_of(rest, *best);
      if (after > before || (after == before && !evens)) continue;
      transfer(spread, as_replica, member, *best);
      *std::ranges::find(choice.wanted, member) = *best;
      return true;
    }
    return false;
  }

  /// First moves a member in the bucket's home to the front, if there is one.
  void count_leader(ShardChoice& choice) {
    NodeList& list = choice.wanted;
    const auto at_home = std::ranges::find_if(
        list, [&](NodeId node) { return region(node) == choice.spread->home; });
    if (at_home != list.end()) std::iter_swap(list.begin(), at_home);
    add(*choice.spread, as_leader, list.front());
  }

  /// Moves a less loaded member to the front, if there is one. A leader at home stays there.
  bool improve_leader(ShardChoice& choice) {
    BucketSpread& spread = *choice.spread;
    NodeList& list = choice.wanted;
    const auto best = std::ranges::min_element(list, [&](NodeId a, NodeId b) {
      if ((region(a) == spread.home) != (region(b) == spread.home)) return region(a) == spread.home;
      return cost(spread, as_leader, a, 1) < cost(spread, as_leader, b, 1);
    });
    if (!(cost(spread, as_leader, *best, 1) < cost(spread, as_leader, list.front(), 0)))
      return false;
    transfer(spread, as_leader, list.front(), *best);
    std::iter_swap(list.begin(), best);
    return true;
  }

 private:
  struct Load {
    const Seat* seat = nullptr;
    ShardCounts counts{};
  };

  void add(BucketSpread& spread, ShardRole role, NodeId node) {
    ++nodes_.at(node).counts.at(role);
    ++spread.counts[node].at(role);
  }

  void transfer(BucketSpread& spread, ShardRole role, NodeId from, NodeId to) {
    --nodes_.at(from).counts.at(role);
    --spread.counts.at(from).at(role);
    add(spread, role, to);
  }

  /// If `node` had `more` additional shards of the bucket in that role. It then has at least one.
  PlacementCost cost(const BucketSpread& spread, ShardRole role, NodeId node, unsigned more) const {
    const Load& load = nodes_.at(node);
    PlacementCost result{.total = load.counts.at(role) + more, .weight = load.seat->weight};
    if (!by_bucket_) return result;
    const auto counted = spread.counts.find(node);
    result.of_bucket = more + (counted == spread.counts.end() ? 0 : counted->second.at(role));
    // The share is `due` divided by the weight of all nodes that compete with this one.
    std::uint64_t due = result.weight * spread.bucket->count(), competing = 0;
    const bool is_regional_role = role == as_replica || load.seat->region == spread.home;
    for (const RegionReplicas& part : spread.layout) {
      if (is_regional_role && part.region != load.seat->region) continue;
      if (weights_.contains(part.region)) competing += weights_.at(part.region);
      if (role == as_replica) due *= part.n;
    }
    if (result.of_bucket * competing <= due) result.share = PlacementCost::Share::within;
    if ((result.of_bucket - 1) * competing >= due) result.share = PlacementCost::Share::exceeded;
    return result;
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

  std::optional<NodeId> best_addition(const BucketSpread& spread, const NodeList& list,
                                      RegionId wanted, NodeId except = {}) const {
    std::optional<NodeId> best;
    std::pair<std::size_t, PlacementCost> lowest;
    for (const auto& [node, load] : nodes_) {
      if (node == except || load.seat->region != wanted || is_listed(list, node)) continue;
      const std::pair rank(in_zone_of(list, node), cost(spread, as_replica, node, 1));
      if (best && rank >= lowest) continue;
      best = node;
      lowest = rank;
    }
    return best;
  }

  bool by_bucket_;
  std::map<NodeId, Load> nodes_;
  std::map<RegionId, std::uint64_t> weights_;
};

std::vector<BucketSpread> active_spreads(State& state) {
  std::vector<BucketSpread> spreads;
  const RegionId first = (state.change ? state.change->target : state.table).first;
  for (auto& [name, bucket] : state.strong.edit()) {
    if (bucket.phase != StrongPhase::active) continue;
    const BucketProperties& properties = state.buckets.at(name).properties;
    spreads.push_back({&bucket, effective_layout(properties, first), properties.home});
  }
  return spreads;
}

// Ordered by shard number first, so that moves are spread over the buckets.
std::vector<ShardChoice> active_shards(std::vector<BucketSpread>& spreads) {
  std::vector<ShardChoice> choices;
  for (unsigned number = 0; number < shards_max; ++number)
    for (BucketSpread& spread : spreads) {
      if (number >= spread.bucket->count()) continue;
      ShardPlacement& shard = spread.bucket->shards[number];
      choices.push_back({&shard, &spread, shard.wanted});
    }
  return choices;
}

/// The regions in which an automatic change has no action. It does not balance their replicas,
/// because a dead node there could become a receiver and block the change (P10).
std::set<RegionId> uninvolved_regions(const State& state) {
  std::set<RegionId> regions;
  if (!has_automatic_change(state) || !supports(state.feature_level, Feature::absent_replicas))
    return regions;
  for (const auto& [node, place] : state.table.seats) regions.insert(place.region);
  for (const auto& [node, action] : state.change->actions) regions.erase(region_of(state, node));
  return regions;
}

void improve_until_stable(std::vector<ShardChoice>& choices, const auto& improve) {
  for (bool moved = true; moved;) {
    moved = false;
    for (ShardChoice& choice : choices) moved = improve(choice) || moved;
  }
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
  const bool by_bucket = supports(state.feature_level, Feature::bucket_balance);
  ShardBalancer balancer(state, by_bucket);
  std::vector<BucketSpread> spreads = active_spreads(state);
  std::vector<ShardChoice> choices = active_shards(spreads);
  for (ShardChoice& choice : choices) balancer.keep(choice);
  for (ShardChoice& choice : choices) balancer.fill(choice);
  // A shard whose regions have only lost nodes keeps its placement until they are replaced.
  std::erase_if(choices, [](const ShardChoice& choice) { return choice.wanted.empty(); });
  const std::set<RegionId> skipped = uninvolved_regions(state);
  const auto move_replicas = [&](ShardBalancer::Goal goal) {
    improve_until_stable(choices, [&](ShardChoice& choice) {
      const bool is_new = by_bucket && choice.shard->wanted.empty();
      return (rebalance == Rebalance::yes || is_new) && balancer.improve(choice, goal, skipped);
    });
  };
  // Small buckets would otherwise fill a new node, and move again to make room for the large ones.
  if (by_bucket) move_replicas(ShardBalancer::Goal::bucket);
  move_replicas(ShardBalancer::Goal::total);
  for (ShardChoice& choice : choices) balancer.count_leader(choice);
  improve_until_stable(choices, [&](ShardChoice& choice) {
    return (rebalance == Rebalance::yes || choice.wanted != choice.shard->wanted) &&
           balancer.improve_leader(choice);
  });
  for (ShardChoice& choice : choices) record_choice(choice, state.epoch);
}

std::size_t most_shard_replicas(const State& state, const StrongBucket* among) {
  std::map<NodeId, std::size_t> replicas;
  std::size_t most = 0;
  for (const auto& [name, bucket] : state.strong)
    for (const ShardPlacement& shard : bucket.shards)
      for (const NodeId node : shard.wanted) most = std::max(most, ++replicas[node]);
  if (among == nullptr) return most;
  most = 0;
  for (const ShardPlacement& shard : among->shards)
    for (const NodeId node : shard.wanted) most = std::max(most, replicas[node]);
  return most;
}

Status check_shard_room(const State& state, ShardDemand demand, const StrongBucket* bucket) {
  const bool is_soft = supports(state.feature_level, Feature::soft_replica_limit);
  if (is_soft && demand == ShardDemand::repair) return {};
  std::size_t limit = is_soft ? shard_replicas_max : hard_shard_replicas_max;
  const char* remedy = ": use fewer shards or more nodes";
  if (is_soft && demand == ShardDemand::size) {
    limit = grown_shard_replicas_max;
    remedy = " for growth by size: add nodes, or raise shards or shard_mib";
  }
  const std::size_t most = most_shard_replicas(state, is_soft ? bucket : nullptr);
  if (most <= limit) return {};
  return Error{ErrorCode::invalid_argument, "a node would have " + std::to_string(most) +
                                                " shard replicas; the limit is " +
                                                std::to_string(limit) + remedy};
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
