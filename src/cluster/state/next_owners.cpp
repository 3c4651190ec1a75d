#include "cluster/state/next_owners.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::cluster {
namespace {

ring::PlanRequest region_request(const State& state, RegionId region,
                                 std::vector<ring::Member> members) {
  ring::PlanRequest request;
  const Layout& layout = state.defaults.regions;
  const auto part = std::ranges::find(layout, region, &RegionReplicas::region);
  request.n = part != layout.end() ? part->n : state.defaults.configured_n();
  request.members = std::move(members);
  request.even_spacing = true;
  const std::vector<NodeId>* const owners = owners_in(state.table, region);
  if (owners == nullptr) {
    request.arc_count = state.arc_count();
    return request;
  }
  request.owners = *owners;
  std::map<NodeId, Seat> today = state.table.seats;
  for (const auto& [node, action] : state.staged) {
    if (action.kind != ActionKind::replace || action.seat.weight == 0) continue;
    std::ranges::replace(request.owners, action.replaces, node);
    today[node] = today.at(action.replaces);
  }
  request.today = ring_members(today, region);
  return request;
}

}  // namespace

Result<NextOwners> next_owners(const State& state, const std::vector<std::uint64_t>& arc_bytes) {
  const std::map<NodeId, Seat> seats = seats_after(state);
  const RegionId first = first_region_with(state, seats);
  std::set<RegionId> regions{first};
  for (const auto& [node, seat] : seats)
    if (seat.weight > 0) regions.insert(seat.region);
  NextOwners next;
  for (const RegionId region : regions) {
    std::vector<NodeId>& owners = region == first ? next.owners : next.others[region];
    ring::PlanRequest request = region_request(state, region, ring_members(seats, region));
    if (has_regions(state) && !state.staged.empty() &&
        request.members == ring_members(state.table.seats, region)) {
      owners = std::move(request.owners);
      continue;
    }
    if (arc_bytes.size() == request.owners.size()) request.arc_bytes = arc_bytes;
    Result<ring::Plan> plan = ring::make_plan(request);
    if (!plan) return plan.error();
    owners = std::move(plan->owners);
    if (next.binding == ring::Binding::none) next.binding = plan->binding;
  }
  return next;
}

}  // namespace ouro::cluster
