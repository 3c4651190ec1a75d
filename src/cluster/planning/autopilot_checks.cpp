#include "cluster/planning/autopilot_checks.hpp"

#include "base/address_text.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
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

/// Such members count as down, so that a fault that spreads does not take out one node after
/// another.
bool is_out_sick(const State& state, const AutopilotFacts& facts, NodeId node) {
  return is_out(state, node) && !facts.is_healthy(node) &&
         (facts.of(node).was_sick || state.autopilot.out.at(node).sick);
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

std::map<NodeId, Objection> space_objections(const State& state, const AutopilotFacts& facts) {
  const SpaceFacts& space = facts.space.value();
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
          join_command(state, facts, node)};
  }
  return found;
}

std::optional<Objection> staging_objection(const State& state) {
  std::set<NodeId> changed, joined;
  for (const auto& [node, action] : state.staged) {
    if (action.kind != ActionKind::join)
      changed.insert(node);
    else if (action.origin.who == joined_without_region)
      joined.insert(node);
  }
  if (changed.empty() && joined.empty()) return std::nullopt;
  std::string text = "all arcs wait, because ";
  if (!changed.empty()) text += "a change is staged for " + members_text(state, changed);
  if (!changed.empty() && !joined.empty()) text += ", and ";
  if (!joined.empty()) text += members_text(state, joined) + " joined without --region";
  const std::string& first = state.members.at(*(changed.empty() ? joined : changed).begin()).name;
  return Objection{RefusalReason::operator_staged,
                   text + ": run ouro cluster plan and commit the plan, or unstage each node",
                   shell_command(with_operands({"ouro", "cluster", "unstage"}, {first}))};
}

Objection claim_objection(const State& state, const AutopilotFacts& facts, const Join& claim) {
  const NodeId holder = member_named(state, claim.name).value();
  const auto is_taken = [&](const std::string& wanted) {
    return member_named(state, wanted) || std::ranges::count(facts.claims, wanted, &Join::name) > 0;
  };
  std::size_t number = state.members.size() + state.removed.size() + 1;
  const auto numbered = [&number] { return std::string("n").append(std::to_string(number)); };
  while (is_taken(numbered())) ++number;
  return {
      RefusalReason::name_in_use,
      "an empty node at " + address_text(claim.registration.host, claim.registration.peer_port) +
          " wants the name of this running member, which keeps " + arc_list_text(state, {holder}) +
          ": stop the member to have it replaced, or start the empty node under another name",
      join_command(state, facts, holder) + " --name " + numbered()};
}

Objection return_objection(const State& state, NodeId node, NodeId successor) {
  const std::string& former = state.members.at(node).name;
  return {RefusalReason::name_in_use,
          "its successor " + state.members.at(successor).name + " is running and keeps " +
              arc_list_text(state, {successor}) + ": " + former +
              " has handed over its data, so retire and stop it",
          shell_command(with_operands({"ouro", "cluster", "autopilot", "retire"}, {former}))};
}

Objections outage_objections(const State& state, const AutopilotFacts& facts, NodeId node) {
  const Seat& own = state.table.seats.at(node);
  const auto is_counted = [&](NodeId other) {
    const Seat& place = state.table.seats.at(other);
    if (place.weight == 0 && !is_out_sick(state, facts, other)) return false;
    return place.region == own.region && !state.members.at(other).lost;
  };
  const bool any_sick = std::ranges::any_of(state.table.seats, [&](const auto& entry) {
    return is_counted(entry.first) && facts.is_sick(entry.first);
  });
  std::set<NodeId> down;
  std::size_t owners = 0, in_zone = 0, up_in_zone = 0;
  for (const auto& [other, place] : state.table.seats) {
    if (!is_counted(other)) continue;
    ++owners;
    // A storage outage does not end on all nodes at once, and the last one is long overdue.
    const bool is_recovering = any_sick && facts.of(other).sick_for.has_value();
    if (!facts.is_healthy(other) || is_recovering) down.insert(other);
    if (place.zone != own.zone) continue;
    ++in_zone;
    up_in_zone += down.contains(other) ? 0 : 1;
  }
  Objections found;
  const auto object = [&](RefusalReason reason, const std::string& cause) {
    found.push_back(with_remedy({reason, cause + ", which affects " + arc_list_text(state, down)},
                                state, facts, down));
  };
  const std::string region(region_name(state, own.region));
  const bool is_spare = in_zone == 1 && owners - down.size() >= most_replicas_in(state, own.region);
  if (down.size() == owners && has_regions(state)) {
    object(RefusalReason::zone_down, "all of region " + region + " is down");
    if (!any_sick)
      found.back().command = shell_command({"ouro", "cluster", "lost", "--region", region});
  } else if (up_in_zone == 0 && !is_spare) {
    object(RefusalReason::zone_down, "all of zone \"" + own.zone + "\" is down");
  }
  if (down.size() > 1 && 4 * down.size() > owners)
    object(RefusalReason::too_many_down, "more than a quarter of the nodes are down or sick (" +
                                             std::to_string(down.size()) + " of " +
                                             std::to_string(owners) + ")");
  return found;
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

std::set<NodeId> rebuild_sources(const State& state, const AutopilotFacts& facts) {
  if (!state.change || facts.damaged.empty()) return {};
  std::set<NodeId> involved = awaited_receivers(state), sources;
  std::map<NodeId, std::set<NodeId>> replicas;
  const ArcLists lists(state);
  for (const unsigned family : lists.families())
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      const std::vector<NodeId> owners = lists.lists(arc, family).reads();
      if (state.change->arcs[arc].phase <= ArcPhase::write_both &&
          !lists.receivers(arc, family).empty())
        involved.insert(owners.begin(), owners.end());
      for (const NodeId owner : owners)
        if (facts.damaged.contains(owner)) replicas[owner].insert(owners.begin(), owners.end());
    }
  for (const NodeId node : involved) sources.merge(replicas[node]);
  return sources;
}

Objections receiver_objections(const State& state, const AutopilotFacts& facts) {
  std::set<NodeId> unstable = awaited_receivers(state);
  const std::chrono::seconds stable_for(state.autopilot.stable_for_seconds);
  std::erase_if(unstable, [&](NodeId node) { return facts.is_healthy(node, stable_for); });
  Objections found;
  if (!unstable.empty())
    found.push_back({RefusalReason::receiver_down,
                     members_text(state, unstable) + " would hold " +
                         arc_list_text(state, unstable) + ", and must be healthy for " +
                         std::to_string(stable_for.count()) + " s first",
                     "ouro cluster status"});
  if (!facts.space) return found;
  std::map<NodeId, Objection> full = space_objections(state, facts);
  for (const NodeId node : unstable) full.erase(node);
  if (full.empty()) return found;
  found.push_back(full.begin()->second);
  found.back().detail.insert(0, "for " + arc_list_text(state, {full.begin()->first}) + ", ");
  return found;
}

}  // namespace ouro::cluster
