#include "cluster/planning/plan_warnings.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/planning/bucket_quorums.hpp"
#include "cluster/state/quorum_needs.hpp"

#include <algorithm>
#include <iterator>
#include <limits>

namespace ouro::cluster {
namespace {

bool away(const State& state, const std::set<NodeId>& silent, NodeId node) {
  const Member* known = member(state, node);
  return silent.contains(node) || known == nullptr || known->lost;
}

int present(const State& state, const std::set<NodeId>& silent, const std::vector<NodeId>& list) {
  return static_cast<int>(
      std::ranges::count_if(list, [&](NodeId node) { return !away(state, silent, node); }));
}

void warn_of_short_lists(std::vector<std::string>& warnings, const Table& after,
                         const ArcLists& lists) {
  for (const unsigned family : lists.examples())
    if (const unsigned n = lists.n(family); after.seats.size() < n)
      warnings.push_back("keys with n=" + std::to_string(n) +
                         " will have a replica count of only " +
                         std::to_string(after.seats.size()) + ": there are not enough nodes");
}

void warn_of_zones(std::vector<std::string>& warnings, const Table& after, const ArcLists& lists) {
  std::set<std::string> zones;
  for (const auto& [node, seat] : after.seats) zones.insert(seat.zone);
  if (zones.size() < 2) return;
  const auto zone_of = [&](NodeId node) { return after.seats.at(node).zone; };
  for (const unsigned family : lists.examples()) {
    const unsigned n = lists.n(family);
    std::size_t arcs = 0;
    for (ring::Arc arc = 0; n > 1 && arc < after.owners.size(); ++arc) {
      const std::vector<NodeId> list = lists.lists(arc, family).new_list;
      std::set<std::string> in;
      std::ranges::transform(list, std::inserter(in, in.end()), zone_of);
      if (in.size() == 1) ++arcs;
    }
    if (arcs > 0)
      warnings.push_back("one zone will hold all replicas of " + std::to_string(arcs) +
                         " arcs for n=" + std::to_string(n) +
                         ": they become unavailable if it fails; add nodes in other zones");
  }
}

/// The owners of an arc whose silence would hold up its move, if any.
std::set<NodeId> missed(const State& state, const ArcLists& lists, ring::Arc arc,
                        const std::set<NodeId>& silent) {
  std::set<NodeId> all;
  for (const unsigned family : lists.families()) {
    const std::vector<NodeId> old_list = lists.lists(arc, family).old_list;
    std::vector<NodeId> away;
    std::ranges::copy_if(old_list, std::back_inserter(away), [&](NodeId node) {
      return silent.contains(node) && !state.members.at(node).lost;
    });
    // A receiver must meet all writes before it counts, and of those who do not hear that the arc
    // is read elsewhere too few must be left to answer a read.
    const bool unmet =
        !lists.receivers(arc, family).empty() &&
        old_list.size() - away.size() < owners_to_meet(state, family, old_list.size());
    if (unmet || away.size() >= least_reads(state, family, old_list.size()))
      all.insert(away.begin(), away.end());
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
  std::vector<std::string> names;
  names.reserve(missing.size());
  for (const NodeId node : missing) names.push_back(state.members.at(node).name);
  warnings.push_back(std::to_string(stuck) +
                     " arcs cannot move because too many of their owners are unreachable: restart "
                     "them, or declare them lost (" +
                     shell_command(with_operands({"ouro", "cluster", "lost"}, names)) + ")");
}

void warn_of_oversized_quorums(std::vector<std::string>& warnings, const State& state,
                               const Table& after) {
  const UnmetQuorums unmet = oversized_quorums(state, owner_count(after));
  for (const UnmetQuorum& quorum : unmet.listed)
    warnings.push_back(describe(quorum) + ", but the replica count will be " +
                       std::to_string(quorum.available) +
                       ": requests that use it are rejected until it is lowered (" +
                       lowering_command(quorum) + ")");
  if (unmet.count > unmet.listed.size())
    warnings.push_back("further quorums that are too large: " +
                       std::to_string(unmet.count - unmet.listed.size()));
}

}  // namespace

std::vector<PlannedQuorum> planned_quorums(const State& state, const ArcLists& lists,
                                           const std::set<NodeId>& silent) {
  std::vector<PlannedQuorum> quorums;
  for (const unsigned family : lists.examples()) {
    const unsigned n = lists.n(family);
    const QuorumNeeds needs(state, n);
    constexpr int most = std::numeric_limits<int>::max();
    PlannedQuorum quorum{n, most, most, most, most};
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      const ListPair pair = lists.lists(arc, family);
      const int before = present(state, silent, pair.old_list);
      const int after = present(state, silent, pair.new_list);
      const int reads = before - needs.reads(pair.old_list.size());
      const int writes = before - needs.writes(pair.old_list.size());
      quorum.reads_before = std::min(quorum.reads_before, reads);
      quorum.writes_before = std::min(quorum.writes_before, writes);
      quorum.reads_during =
          std::min({quorum.reads_during, reads, after - needs.reads(pair.new_list.size())});
      quorum.writes_during =
          std::min({quorum.writes_during, writes, after - needs.writes(pair.new_list.size())});
    }
    quorums.push_back(quorum);
  }
  return quorums;
}

std::vector<std::string> plan_warnings(const State& state, const Table& after,
                                       const ArcLists& lists,
                                       const std::vector<PlannedQuorum>& quorums,
                                       const std::set<NodeId>& silent) {
  std::vector<std::string> warnings;
  warn_of_short_lists(warnings, after, lists);
  warn_of_zones(warnings, after, lists);
  warn_of_absence(warnings, state, lists, silent);
  warn_of_oversized_quorums(warnings, state, after);
  // With all nodes up, a quorum can fail only because it is too large.
  if (std::ranges::none_of(state.members,
                           [&](const auto& member) { return away(state, silent, member.first); }))
    return warnings;
  for (const PlannedQuorum& quorum : quorums)
    if (quorum.reads_during < 0 || quorum.writes_during < 0)
      warnings.push_back(
          "some reads or writes with n=" + std::to_string(quorum.n) +
          (quorum.reads_before < 0 || quorum.writes_before < 0 ? " already fail" : " would fail") +
          ": too many of their replicas are unreachable");
  return warnings;
}

}  // namespace ouro::cluster
