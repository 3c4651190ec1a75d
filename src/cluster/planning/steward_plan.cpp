#include "cluster/planning/steward_plan.hpp"

#include "cluster/apply/apply.hpp"
#include "cluster/planning/move_order.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ouro::cluster {
namespace {

bool is_lost(const State& state, NodeId node) {
  const Member* const found = member(state, node);
  return found == nullptr || found->lost;
}

// A change does not wait for a region that stores only buckets whose lists stay as they are.
bool needs_confirmations(const State& state, const ArcLists& lists, ring::Arc arc,
                         unsigned family) {
  return !has_regions(state) || lists.changes(arc, family);
}

bool is_changed_region(const CountedList& list, const std::vector<NodeId>& outgoing) {
  return list.span == Span::region &&
         std::ranges::find_first_of(list.nodes, outgoing) != list.nodes.end();
}

// Whether each write quorum of the whole list has a node of a region in which no replica `knows`.
bool writes_need_unaware_region(const State& state, unsigned family,
                                const std::vector<CountedList>& counted,
                                const std::function<bool(NodeId)>& knows) {
  std::size_t all = 0, elsewhere = 0;
  for (const CountedList& list : counted) {
    if (list.span != Span::region) continue;
    all += list.nodes.size();
    if (std::ranges::any_of(list.nodes, knows)) elsewhere += list.nodes.size();
  }
  return elsewhere < std::min(majority_of(all), least_writes(state, family, all, Span::regions));
}

bool family_relies_on_every_replica(const State& state, unsigned family) {
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.dropped && bucket.properties.family() == family &&
        relies_on_every_replica(state, bucket.properties))
      return true;
  return (family == state.defaults.family() || is_internal_family(family)) &&
         relies_on_every_replica(state, state.defaults);
}

template <class Visit>
void for_each_arc(const State& state, ArcPhase phase, Visit visit) {
  if (!state.change) return;
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc)
    if (state.change->arcs[arc].phase == phase) visit(arc);
}

}  // namespace

std::size_t arcs_per_node(const State& state) { return has_regions(state) ? 32 : 8; }

std::vector<ring::Arc> arcs_to_start(const State& state, const ArcLists& lists,
                                     std::size_t per_node,
                                     const std::function<bool(ring::Arc)>& waits) {
  if (lists.stands_still()) return {};
  std::map<NodeId, std::size_t> coming;
  for_each_arc(state, ArcPhase::write_both, [&](ring::Arc arc) {
    for (const NodeId node : uncovered(state, lists, arc)) ++coming[node];
  });
  std::vector<ring::Arc> start;
  for (std::uint32_t position = 0; state.change && position < state.arc_count(); ++position) {
    const ring::Arc arc = arc_in_move_order(position, state.arc_count());
    if (state.change->arcs[arc].phase != ArcPhase::before) continue;
    const std::set<NodeId> receivers = lists.receivers(arc);
    const auto is_full = [&](NodeId node) { return coming[node] >= per_node; };
    if (std::ranges::any_of(receivers, is_full) || (waits && waits(arc))) continue;
    for (const NodeId node : receivers) ++coming[node];
    start.push_back(arc);
  }
  std::ranges::sort(start);
  return start;
}

// An arc cannot overtake an earlier one that needs no further receivers. So it stays as long as
// those would take all of the node's free places.
std::vector<ring::Arc> arcs_out_of_reach(const State& state, const ArcLists& lists,
                                         const ReceiverReports& receiver,
                                         const std::function<bool(ring::Arc)>& waits) {
  const std::size_t looked_at_max = 4 * arcs_per_node(state);
  auto free = static_cast<std::ptrdiff_t>(arcs_per_node(state));
  for_each_arc(state, ArcPhase::write_both, [&](ring::Arc arc) {
    if (lists.receivers(arc).contains(receiver.node) && !receiver.reported.contains(arc) &&
        !state.change->arcs[arc].covered.contains(receiver.node))
      --free;
  });
  std::vector<ring::Arc> arcs;
  std::vector<std::set<NodeId>> earlier;
  for (std::uint32_t position = 0; state.change && position < state.arc_count(); ++position) {
    const ring::Arc arc = arc_in_move_order(position, state.arc_count());
    if (state.change->arcs[arc].phase != ArcPhase::before) continue;
    const std::set<NodeId> receivers = lists.receivers(arc);
    if (!receivers.contains(receiver.node) || (waits && waits(arc))) continue;
    const auto goes_first = [&receivers](const std::set<NodeId>& others) {
      return std::ranges::includes(receivers, others);
    };
    if (std::ranges::count_if(earlier, goes_first) >= free) arcs.push_back(arc);
    earlier.push_back(receivers);
    if (earlier.size() == looked_at_max) break;
  }
  return arcs;
}

std::map<NodeId, Epoch> words_needed(const State& state, const ArcLists& lists) {
  std::map<NodeId, Epoch> needed;
  for_each_arc(state, ArcPhase::read_new, [&](ring::Arc arc) {
    for (const unsigned family : lists.examples()) {
      if (!needs_confirmations(state, lists, arc, family)) continue;
      for (const NodeId node : lists.lists(arc, family).old_list)
        if (!is_lost(state, node)) needed[node] = std::max(needed[node], state.changed_at[arc]);
    }
  });
  return needed;
}

ConfirmationRule::ConfirmationRule(const State& state, const ArcLists& lists)
    : state_(state), lists_(lists), keyless_(keyless_families(state)) {}

std::size_t ConfirmationRule::enough_to_read(unsigned family, const CountedList& list) {
  const auto [at, is_new] = fewest_.try_emplace({family, list.nodes.size(), list.span});
  if (!is_new) return at->second;
  // A read of one replica may be stale anyway, so it is no reason to wait for a dead node.
  const std::size_t reads_min =
      has_automatic_change(state_) && !family_relies_on_every_replica(state_, family) ? 2 : 1;
  at->second = std::max(least_reads(state_, family, list.nodes.size(), list.span),
                        std::min(reads_min, list.nodes.size()));
  return at->second;
}

bool ConfirmationRule::is_met(ring::Arc arc, unsigned family,
                              const std::function<bool(NodeId)>& confirmed) {
  if (keyless_.contains(family) || !needs_confirmations(state_, lists_, arc, family)) return true;
  const auto knows = [&](NodeId node) { return is_lost(state_, node) || confirmed(node); };
  const std::vector<NodeId> old_list = lists_.lists(arc, family).old_list;
  const std::vector<NodeId> outgoing = lists_.outgoing(arc, family);
  const bool outgoing_know = std::ranges::all_of(outgoing, knows);
  const bool regional =
      lists_.is_regional_move(arc, family) && (outgoing_know || has_automatic_change(state_));
  const std::vector<CountedList> counted = counted_lists(state_, old_list);
  return std::ranges::all_of(counted, [&](const CountedList& list) {
    const auto know = static_cast<std::size_t>(std::ranges::count_if(list.nodes, knows));
    const std::size_t unaware = list.nodes.size() - know, reads = enough_to_read(family, list);
    if (unaware < reads) return true;
    if (!regional || is_changed_region(list, outgoing)) return false;
    // If only nodes that stay can be unaware, any of their read quorums meets a new write quorum.
    if (outgoing_know || list.span == Span::region) return true;
    // P12: a stale read needs all unaware nodes, and each new write informs one of them.
    return unaware == reads && writes_need_unaware_region(state_, family, counted, knows);
  });
}

std::vector<ring::Arc> arcs_to_finish(const State& state, const ArcLists& lists,
                                      const std::map<NodeId, Epoch>& applied) {
  // The old region stays complete until the new one is, so that either can be lost meanwhile.
  const auto is_pending = [](const ArcMove& move) { return move.phase < ArcPhase::read_new; };
  if (state.change && lists.moves_between_regions() &&
      std::ranges::any_of(state.change->arcs, is_pending))
    return {};
  ConfirmationRule rule(state, lists);
  std::vector<ring::Arc> finish;
  for_each_arc(state, ArcPhase::read_new, [&](ring::Arc arc) {
    const auto confirmed = [&](NodeId node) {
      const auto at = applied.find(node);
      return at != applied.end() && at->second >= state.changed_at[arc];
    };
    const auto enough_know = [&](unsigned family) { return rule.is_met(arc, family, confirmed); };
    if (std::ranges::all_of(lists.families(), enough_know)) finish.push_back(arc);
  });
  return finish;
}

bool should_defer_shards(const State& state, const std::set<RegionId>& unreachable) {
  if (!state.change || unreachable.empty()) return false;
  const auto has_moved = [](const ArcMove& move) { return move.phase == ArcPhase::after; };
  const auto is_here = [&](NodeId node) {
    return !is_lost(state, node) && !unreachable.contains(region_of(state, node));
  };
  const auto lacks_majority = [&](const std::vector<NodeId>& voters) {
    return 2 * std::ranges::count_if(voters, is_here) <= std::ssize(voters);
  };
  const auto is_blocked = [&](const ShardPlacement* shard) {
    return lacks_majority(shard->voters) || lacks_majority(shard->wanted) ||
           std::ranges::any_of(shard->wanted, [&](NodeId node) {
             return !is_here(node) && !std::ranges::binary_search(shard->voters, node);
           });
  };
  return std::ranges::all_of(state.change->arcs, has_moved) &&
         std::ranges::all_of(pending_shards(state), is_blocked);
}

bool should_roll_back(const State& state) {
  if (!state.change || state.change->aborting) return false;
  const auto lost_joiner = [&](const auto& seat) {
    return is_lost(state, seat.first) && !state.table.seats.contains(seat.first);
  };
  if (std::ranges::none_of(state.change->target.seats, lost_joiner)) return false;
  // Arcs that have moved cannot go back if their old replicas were all lost as well.
  State turned = state;
  if (!apply(turned, {Abort{state.change->id}, {}})) return false;
  return !ArcLists(turned).stands_still();
}

}  // namespace ouro::cluster
