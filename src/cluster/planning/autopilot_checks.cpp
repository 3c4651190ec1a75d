#include "cluster/planning/autopilot_checks.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr int disk_percent_max = 80;
/// For a node that gives away at least as much as it receives. A join also moves a few arcs between
/// the old nodes, and must be possible when those are short of space.
constexpr int relieved_disk_percent_max = 95;
constexpr std::size_t objection_names_max = 8;

std::vector<std::string> first_names(const State& state, const std::set<NodeId>& nodes) {
  std::vector<std::string> names;
  for (const NodeId node : nodes)
    if (names.size() < objection_names_max) names.push_back(state.members.at(node).name);
  return names;
}

std::string members_text(const State& state, const std::set<NodeId>& nodes) {
  std::string text;
  for (const std::string& name : first_names(state, nodes))
    text.append(text.empty() ? "" : ", ").append(name);
  return nodes.size() > objection_names_max ? text + " and others" : text;
}

/// The most replicas that a bucket has in the region.
std::size_t most_replicas_in(const State& state, RegionId region) {
  const ArcLists lists(state);
  std::size_t most = 1;
  for (const unsigned family : lists.families())
    for (const RegionReplicas& part : lists.layout(family))
      if (part.region == region && !is_internal_family(family))
        most = std::max<std::size_t>(most, part.n);
  return most;
}

struct MovingBytes {
  double incoming = 0;
  double outgoing = 0;
};

/// The bytes that move in the running change, by node. Samples miss large partitions and all
/// shards, so they are scaled up to the tables of the sources.
std::map<NodeId, MovingBytes> moving_bytes(const State& state, const SpaceFacts& space) {
  const ArcLists lists(state);
  const auto sample = [&space](unsigned family, ring::Arc arc) {
    const auto sizes = space.sizes.find(family);
    const bool known = sizes != space.sizes.end() && arc < sizes->second.size();
    return 1 + (known ? static_cast<double>(sizes->second[arc]) : 0);
  };
  std::map<NodeId, double> sampled;
  std::map<NodeId, MovingBytes> moving;
  for (const unsigned family : lists.families())
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc)
      for (const NodeId owner : lists.lists(arc, family).old_list)
        sampled[owner] += sample(family, arc);
  for (const unsigned family : lists.families())
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      const ListPair pair = lists.lists(arc, family);
      double scale = 1;
      for (const NodeId source : pair.old_list)
        if (const auto disk = space.disks.find(source); disk != space.disks.end())
          scale = std::max(scale, static_cast<double>(disk->second.tables) / sampled[source]);
      for (const NodeId node : lists.arrivals(arc, family))
        moving[node].incoming += scale * sample(family, arc);
      for (const NodeId node : pair.old_list)
        if (std::ranges::count(pair.new_list, node) == 0)
          moving[node].outgoing += scale * sample(family, arc);
    }
  return moving;
}

}  // namespace

std::map<NodeId, Objection> space_objections(const State& state, const SpaceFacts& space) {
  std::map<NodeId, Objection> found;
  for (const auto& [node, bytes] : moving_bytes(state, space)) {
    if (bytes.incoming == 0) continue;
    const std::string& name = state.members.at(node).name;
    const auto disk = space.disks.find(node);
    if (disk == space.disks.end() || disk->second.total == 0) {
      found[node] = {RefusalReason::no_space, name + " does not report the size of its disk",
                     "ouro node list"};
      continue;
    }
    const double percent = 100 - 100 * (static_cast<double>(disk->second.free) - bytes.incoming) /
                                     static_cast<double>(disk->second.total);
    const int limit =
        bytes.outgoing >= bytes.incoming ? relieved_disk_percent_max : disk_percent_max;
    if (percent > limit)
      found[node] = {
          RefusalReason::no_space,
          "the disk of " + name + " would be " + std::to_string(std::llround(std::ceil(percent))) +
              "% full, and the limit is " + std::to_string(limit) + "%: add disk space or a node",
          "ouro serve --join HOST:PORT"};
  }
  return found;
}

std::string lost_command(const State& state, const std::set<NodeId>& nodes) {
  return shell_command(with_operands({"ouro", "cluster", "lost"}, first_names(state, nodes)));
}

std::optional<Objection> staging_objection(const State& state) {
  for (const auto& [node, action] : state.staged) {
    const bool joins = action.kind == ActionKind::join;
    if (joins && action.origin.who != joined_without_region) continue;
    return Objection{RefusalReason::operator_staged,
                     state.members.at(node).name +
                         (joins ? " has joined without --region" : " has a staged change") +
                         ": commit or unstage it",
                     "ouro cluster plan"};
  }
  return std::nullopt;
}

Objections outage_objections(const State& state, const AutopilotFacts& facts, NodeId node) {
  const Seat& own = state.table.seats.at(node);
  std::set<NodeId> down;
  std::size_t owners = 0, in_zone = 0, up_in_zone = 0;
  for (const auto& [other, place] : state.table.seats) {
    if (place.region != own.region || place.weight == 0 || state.members.at(other).lost) continue;
    ++owners;
    if (!facts.is_alive(other)) down.insert(other);
    if (place.zone != own.zone) continue;
    ++in_zone;
    up_in_zone += facts.is_alive(other) ? 1 : 0;
  }
  Objections found;
  const std::string remedy = " is down: bring it back, or declare its nodes lost";
  const std::string region(region_name(state, own.region));
  const bool is_spare = in_zone == 1 && owners - down.size() >= most_replicas_in(state, own.region);
  if (down.size() == owners && has_regions(state))
    found.push_back({RefusalReason::zone_down, "all of region " + region + remedy,
                     shell_command({"ouro", "cluster", "lost", "--region", region})});
  else if (up_in_zone == 0 && !is_spare)
    found.push_back({RefusalReason::zone_down, "all of zone \"" + own.zone + "\"" + remedy,
                     lost_command(state, down)});
  if (down.size() > 1 && 4 * down.size() > owners)
    found.push_back({RefusalReason::too_many_down,
                     std::to_string(down.size()) + " of " + std::to_string(owners) +
                         " nodes are down, which is more than a quarter: start them, or declare "
                         "them lost",
                     lost_command(state, down)});
  return found;
}

std::optional<Objection> sole_copy_objection(const State& state, const AutopilotFacts& facts) {
  std::set<NodeId> down;
  for (const auto& [node, place] : state.table.seats)
    if (place.weight > 0 && !state.members.at(node).lost && !facts.is_alive(node))
      down.insert(node);
  if (down.empty()) return std::nullopt;
  const auto objection = [&](const std::string& cause) {
    return Objection{RefusalReason::sole_copy,
                     "arcs cannot move without " + members_text(state, down) + ", because " +
                         cause + ": start the nodes, or declare them lost",
                     lost_command(state, down)};
  };
  const auto is_up = [&facts](NodeId node) { return facts.is_alive(node); };
  for (const auto& [bucket_name, strong] : state.strong)
    for (const ShardPlacement& shard : strong.shards)
      if (2 * std::ranges::count_if(shard.voters, is_up) <= std::ssize(shard.voters))
        return objection("a shard of bucket " + bucket_name + " lacks its majority");
  State trial = state;
  if (!apply(trial, {ForgetLost{{down.begin(), down.end()}, false}, {}}))
    return objection("a bucket has n=1 or w=1, or several replicas of an arc are down");
  if (relies_on_every_replica(state))
    return objection("a bucket has r=1 and writes to all replicas");
  return std::nullopt;
}

std::set<NodeId> awaited_receivers(const State& state) {
  std::set<NodeId> nodes;
  if (!state.change) return nodes;
  const ArcLists lists(state);
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
    const ArcMove& move = state.change->arcs[arc];
    if (move.phase > ArcPhase::write_both) continue;
    for (const NodeId node : lists.receivers(arc))
      if (!move.covered.contains(node)) nodes.insert(node);
  }
  for (const ShardPlacement* const shard : pending_shards(state))
    for (const NodeId node : shard->wanted)
      if (!std::ranges::binary_search(shard->voters, node)) nodes.insert(node);
  std::erase_if(nodes, [&state](NodeId node) {
    const Member* const known = member(state, node);
    return known == nullptr || known->lost;
  });
  return nodes;
}

Objections receiver_objections(const State& state, const AutopilotFacts& facts) {
  std::set<NodeId> unstable = awaited_receivers(state);
  const std::chrono::seconds stable_for(state.autopilot.stable_for_seconds);
  std::erase_if(unstable, [&](NodeId node) { return facts.is_alive(node, stable_for); });
  Objections found;
  if (!unstable.empty())
    found.push_back({RefusalReason::receiver_down,
                     members_text(state, unstable) + " would receive arcs, and must be up for " +
                         std::to_string(stable_for.count()) + " s first",
                     "ouro cluster status"});
  if (!facts.space) return found;
  std::map<NodeId, Objection> full = space_objections(state, *facts.space);
  for (const NodeId node : unstable) full.erase(node);
  if (!full.empty()) found.push_back(full.begin()->second);
  return found;
}

}  // namespace ouro::cluster
