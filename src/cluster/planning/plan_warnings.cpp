#include "cluster/planning/plan_warnings.hpp"

#include "cluster/planning/bucket_quorums.hpp"
#include "cluster/planning/outage_remedy.hpp"
#include "cluster/state/families.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <optional>

namespace ouro::cluster {
namespace {

bool away(const State& state, const std::set<NodeId>& silent, NodeId node) {
  const Member* known = member(state, node);
  return silent.contains(node) || known == nullptr || known->lost;
}

/// "n=3", or "regions=eu:3,us:3".
std::string replicas_text(const State& state, const Layout& layout) {
  if (has_regions(state)) return "regions=" + layout_text(state, layout);
  return "n=" + std::to_string(replica_count(layout));
}

std::string in_region_text(const State& state, std::optional<RegionId> region) {
  if (!has_regions(state) || !region) return {};
  return " in region " + std::string(region_name(state, *region));
}

/// One family for each layout that users' buckets will have.
std::vector<unsigned> new_layouts(const ArcLists& lists) {
  std::set<Layout> seen;
  std::vector<unsigned> families;
  for (const unsigned family : lists.examples())
    if (!is_internal_family(family) && seen.insert(lists.new_layout(family)).second)
      families.push_back(family);
  return families;
}

void warn_of_short_lists(std::vector<std::string>& warnings, const State& state, const Table& after,
                         const ArcLists& lists) {
  for (const unsigned family : new_layouts(lists))
    for (const RegionReplicas& part : lists.new_layout(family))
      if (const std::size_t nodes = ring_members(after.seats, part.region).size(); nodes < part.n)
        warnings.push_back("keys with " + replicas_text(state, lists.new_layout(family)) +
                           " will have a replica count of only " + std::to_string(nodes) +
                           in_region_text(state, part.region) + ": there are not enough nodes");
}

void warn_of_zones(std::vector<std::string>& warnings, const State& state, const Table& after,
                   const ArcLists& lists) {
  const auto zone_of = [&](NodeId node) { return after.seats.at(node).zone; };
  for (const unsigned family : new_layouts(lists)) {
    for (const RegionReplicas& part : lists.new_layout(family)) {
      std::set<std::string> zones;
      for (const ring::Member& owner : ring_members(after.seats, part.region))
        zones.insert(owner.zone);
      if (zones.size() < 2 || part.n < 2) continue;
      std::size_t arcs = 0;
      for (ring::Arc arc = 0; arc < after.owners.size(); ++arc) {
        const std::vector<NodeId> list =
            lists.in_region(lists.lists(arc, family).new_list, part.region);
        std::set<std::string> in;
        std::ranges::transform(list, std::inserter(in, in.end()), zone_of);
        if (in.size() == 1) ++arcs;
      }
      if (arcs > 0)
        warnings.push_back("one zone will hold all replicas of " + std::to_string(arcs) + " arcs" +
                           in_region_text(state, part.region) + " for " +
                           replicas_text(state, lists.new_layout(family)) +
                           ": they become unavailable if it fails; add nodes in other zones");
    }
  }
}

/// The owners of an arc whose silence would hold up its move, if any.
std::set<NodeId> missed(const State& state, const ArcLists& lists, ring::Arc arc,
                        const std::set<NodeId>& silent) {
  std::set<NodeId> all;
  const std::set<unsigned> keyless = keyless_families(state);
  for (const unsigned family : lists.families()) {
    if (keyless.contains(family)) continue;
    if (has_regions(state) && !lists.changes(arc, family)) continue;
    const bool receives = !lists.receivers(arc, family).empty();
    const std::vector<NodeId> outgoing = lists.outgoing(arc, family);
    const bool regional =
        lists.is_regional_move(arc, family) && std::ranges::none_of(outgoing, [&](NodeId node) {
          return silent.contains(node) && !state.members.at(node).lost;
        });
    const auto counted = counted_lists(state, lists.lists(arc, family).old_list);
    for (const auto& [nodes, span] : counted) {
      if (regional &&
          (span == Span::regions || std::ranges::find_first_of(nodes, outgoing) == nodes.end()))
        continue;
      std::vector<NodeId> away;
      std::ranges::copy_if(nodes, std::back_inserter(away), [&](NodeId node) {
        return silent.contains(node) && !state.members.at(node).lost;
      });
      // A receiver must meet all writes before it counts, and of those who do not hear that the arc
      // is read elsewhere too few must be left to answer a read.
      const bool unmet = receives && nodes.size() - away.size() <
                                         owners_to_meet(state, family, nodes.size(), span);
      if (unmet || away.size() >= least_reads(state, family, nodes.size(), span))
        all.insert(away.begin(), away.end());
    }
  }
  return all;
}

void warn_of_absence(std::vector<std::string>& warnings, const State& state, const ArcLists& lists,
                     const std::set<NodeId>& silent) {
  std::set<NodeId> awaited, missing;
  std::size_t stuck = 0;
  for (const ring::Arc arc : lists.changing()) {
    const std::set<NodeId> owners = missed(state, lists, arc, silent);
    missing.insert(owners.begin(), owners.end());
    if (!owners.empty()) ++stuck;
    for (const NodeId node : lists.receivers(arc))
      if (silent.contains(node)) awaited.insert(node);
  }
  for (const NodeId node : silent)
    if (state.table.seats.contains(node) && !state.members.at(node).lost)
      warnings.push_back(
          title(state, node) + " is unreachable" +
          (awaited.contains(node) ? " and is to receive arcs: the change will wait for it" : ""));
    else if (awaited.contains(node))
      warnings.push_back(title(state, node) +
                         " is unreachable and is staged to join: the change will wait for it");
  if (stuck == 0) return;
  const auto is_silent = [&silent](NodeId node) { return silent.contains(node); };
  warnings.push_back(std::to_string(stuck) +
                     " arcs cannot move because too many of their owners are unreachable: " +
                     outage_remedy(state, missing, is_silent));
}

void warn_of_oversized_quorums(std::vector<std::string>& warnings, const State& state,
                               const Table& after) {
  const UnmetQuorums unmet = oversized_quorums(state, after);
  for (const UnmetQuorum& quorum : unmet.listed)
    warnings.push_back(
        describe(quorum) + ", but the replica count will be " + std::to_string(quorum.available) +
        (unmet.capped ? ": requests use that count instead; add nodes or lower it ("
                      : ": requests that use it are rejected until it is lowered (") +
        lowering_command(quorum) + ")");
  if (unmet.count > unmet.listed.size())
    warnings.push_back("further quorums that are too large: " +
                       std::to_string(unmet.count - unmet.listed.size()));
}

PlannedQuorum planned_quorum(const State& state, const ArcLists& lists, unsigned family,
                             const QuorumNeeds& needs, const QuorumNeeds::IsUp& is_up) {
  constexpr int most = std::numeric_limits<int>::max();
  PlannedQuorum quorum{lists.n(family), most, most, most, most};
  if (has_regions(state)) quorum.regions = lists.layout(family);
  quorum.scope = needs.scope();
  quorum.region = needs.region();
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
    const ListPair pair = lists.lists(arc, family);
    const int reads = needs.spare_for_reads(pair.old_list, is_up);
    const int writes = needs.spare_for_writes(pair.old_list, is_up);
    quorum.reads_before = std::min(quorum.reads_before, reads);
    quorum.writes_before = std::min(quorum.writes_before, writes);
    quorum.reads_during =
        std::min({quorum.reads_during, reads, needs.spare_for_reads(pair.new_list, is_up)});
    quorum.writes_during =
        std::min({quorum.writes_during, writes, needs.spare_for_writes(pair.new_list, is_up)});
  }
  return quorum;
}

std::string requests_text(const State& state, const PlannedQuorum& quorum) {
  if (quorum.regions.empty()) return "n=" + std::to_string(quorum.n);
  std::string text = replicas_text(state, quorum.regions);
  if (quorum.regions.size() > 1) text.append(" and scope=").append(name(quorum.scope));
  return text + in_region_text(state, quorum.region);
}

}  // namespace

std::vector<PlannedQuorum> planned_quorums(const State& state, const ArcLists& lists,
                                           const std::set<NodeId>& silent) {
  std::vector<PlannedQuorum> quorums;
  const QuorumNeeds::IsUp is_up = [&](NodeId node) { return !away(state, silent, node); };
  for (const unsigned family : lists.examples()) {
    if (is_internal_family(family)) continue;
    for (const QuorumNeeds& needs : QuorumNeeds::of(state, lists.layout(family)))
      quorums.push_back(planned_quorum(state, lists, family, needs, is_up));
  }
  return quorums;
}

std::vector<std::string> plan_warnings(const State& state, const Table& after,
                                       const ArcLists& lists,
                                       const std::vector<PlannedQuorum>& quorums,
                                       const std::set<NodeId>& silent) {
  std::vector<std::string> warnings;
  warn_of_short_lists(warnings, state, after, lists);
  warn_of_zones(warnings, state, after, lists);
  warn_of_absence(warnings, state, lists, silent);
  warn_of_oversized_quorums(warnings, state, after);
  // With all nodes up, a quorum can fail only because it is too large.
  if (std::ranges::none_of(state.members,
                           [&](const auto& member) { return away(state, silent, member.first); }))
    return warnings;
  for (const PlannedQuorum& quorum : quorums) {
    if (quorum.reads_during >= 0 && quorum.writes_during >= 0) continue;
    std::string text =
        "some reads or writes with " + requests_text(state, quorum) +
        (quorum.reads_before < 0 || quorum.writes_before < 0 ? " already fail" : " would fail") +
        ": too many of their replicas are unreachable";
    if (std::ranges::count(warnings, text) == 0) warnings.push_back(std::move(text));
  }
  return warnings;
}

}  // namespace ouro::cluster
