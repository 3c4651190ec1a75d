#include "cluster/departures.hpp"

#include "cluster/cluster_wire.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "cluster/state/shard_placement.hpp"
#include "cluster/state/state_view.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr Duration answer_time = std::chrono::seconds(2);
/// Who looks dead for less may be restarting.
constexpr Duration dead_for = std::chrono::seconds(30);

/// What was said before the last arc began to be read elsewhere does not count.
Epoch ending_since(const State& state) {
  Epoch since = 0;
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc)
    if (state.change->arcs[arc].phase == ArcPhase::read_new)
      since = std::max(since, state.changed_at[arc]);
  return since;
}

/// For each arc and family, those of the `silent` and the lost nodes that may have had its writes.
std::set<std::set<NodeId>> absent_holder_sets(const State& state, std::vector<NodeId> silent) {
  for (const auto& [node, member] : state.members)
    if (member.lost) silent.push_back(node);
  const View view = placement_view(state);
  std::set<std::set<NodeId>> sets;
  for (const unsigned family : view.eventual_families())
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      std::set<NodeId> absent;
      for (const NodeId node : silent)
        if (view.is_assigned(node, arc, family) || view.has_leftovers(node, arc))
          absent.insert(node);
      sets.insert(std::move(absent));
    }
  return sets;
}

}  // namespace

bool is_ending(const Change& change) {
  return std::ranges::none_of(change.arcs, [](const ArcMove& move) {
    return move.phase == ArcPhase::before || move.phase == ArcPhase::write_both;
  });
}

std::vector<NodeId> leaving_now(const State& state) {
  std::vector<NodeId> leaving;
  if (!state.change || !is_ending(*state.change)) return leaving;
  for (const auto& [node, seat] : state.table.seats) {
    // A node whose weight becomes 0 stays a member, but must hand over its hints too.
    const auto next = state.change->target.seats.find(node);
    if (next == state.change->target.seats.end() || (seat.weight > 0 && next->second.weight == 0))
      leaving.push_back(node);
  }
  return leaving;
}

std::size_t fewest_holders(const State& state, const ArcLists& lists,
                           std::optional<RegionId> region) {
  std::size_t fewest = std::numeric_limits<std::size_t>::max();
  const std::set<unsigned> keyless = keyless_families(state);
  for (const unsigned family : lists.families()) {
    if (keyless.contains(family)) continue;
    const std::vector<NodeId> owners = lists.lists(0, family).old_list;  // as many in every arc
    for (const CountedList& list : counted_lists(state, owners)) {
      if (list.nodes.empty() || (list.span == Span::region) != region.has_value()) continue;
      if (region && region_of(state, list.nodes.front()) != *region) continue;
      fewest = std::min(fewest, least_writes(state, family, list.nodes.size(), list.span));
    }
  }
  return fewest;
}

bool may_leave_silently(const State& state, const ArcLists& lists,
                        const std::vector<NodeId>& silent) {
  return std::ranges::all_of(
      absent_holder_sets(state, silent), [&](const std::set<NodeId>& absent) {
        const auto is_outvoted = [&](NodeId node) {
          const RegionId region = region_of(state, node);
          const auto near = std::ranges::count_if(
              absent, [&](NodeId other) { return region_of(state, other) == region; });
          return std::cmp_less(near, fewest_holders(state, lists, region)) &&
                 absent.size() < fewest_holders(state, lists, std::nullopt);
        };
        return std::ranges::all_of(
            silent, [&](NodeId node) { return !absent.contains(node) || is_outvoted(node); });
      });
}

Departures::Departures(Parts parts)
    : parts_(std::move(parts)), nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

bool Departures::are_settled(const State& state, const ArcLists& lists) {
  const std::vector<NodeId> leaving = leaving_now(state);
  if (leaving.empty()) return true;
  const Epoch since = ending_since(state);
  const Duration grace = state.change->aborting ? Duration() : dead_for;
  std::vector<NodeId> silent;
  bool waits = false;
  for (const NodeId node : leaving) {
    if (state.members.at(node).lost || settled_[node] >= since) continue;
    // It stays a member, and hands over what it has when it returns.
    if (state.autopilot.out.contains(node) && state.change->target.seats.contains(node) &&
        is_down(node, Duration()))
      continue;
    const bool tells = !stuck_.contains(node) && !is_down(node, grace);
    waits = waits || tells;
    if (!tells) silent.push_back(node);
    if (asked_.insert(node).second) nursery_.spawn(ask(node, state.epoch));
  }
  // They stay members, and hand it on when they are back.
  if (waits || silent.empty() || state.change->aborting) return !waits;
  return may_leave_silently(state, lists, silent);
}

Task<void> Departures::close() { return nursery_.close(); }

bool Departures::is_down(NodeId node, Duration grace) const {
  return parts_.sightings.health(node, parts_.loop.clock().now()).is_down(grace);
}

Task<void> Departures::ask(NodeId node, Epoch epoch) {
  const Instant deadline = parts_.loop.clock().now() + answer_time;
  Message request = encode_epoch(MessageKind::part, epoch);
  const auto reply =
      co_await parts_.loop.peers().call(node, PeerLane::control, std::move(request), deadline);
  asked_.erase(node);
  if (!reply) co_return;
  // A build that does not know the question never would.
  const bool unknown = reply->kind == static_cast<std::uint16_t>(MessageKind::refused);
  const Result<Epoch> settled = decode_epoch(MessageKind::reached, *reply);
  if (settled && *settled == cannot_part) {
    stuck_.insert(node);
    co_return;
  }
  stuck_.erase(node);
  if (!unknown && (!settled || *settled < epoch)) co_return;
  settled_[node] = std::max(settled_[node], epoch);
  parts_.heard();
}

}  // namespace ouro::cluster
