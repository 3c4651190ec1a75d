#include "ring/planner.hpp"

#include "ring/ideal.hpp"
#include "ring/planner/explain.hpp"
#include "ring/planner/problem.hpp"
#include "ring/planner/settle.hpp"

#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::ring {
namespace {

Error invalid(std::string message) {
  return {ErrorCode::invalid_argument, "ring plan: " + std::move(message)};
}

// Sorted by id; nothing if an id is there twice.
std::optional<std::vector<Member>> sorted(std::vector<Member> members) {
  std::ranges::sort(members, {}, &Member::id);
  if (std::ranges::adjacent_find(members, {}, &Member::id) != members.end()) return std::nullopt;
  return members;
}

Status validate(const PlanRequest& request, std::uint32_t arcs) {
  if (!std::has_single_bit(arcs) || arcs > arc_count_max)
    return invalid(std::to_string(arcs) + " arcs: the count must be a power of two up to " +
                   std::to_string(arc_count_max));
  if (!request.owners.empty() && request.arc_count != 0 && request.arc_count != arcs)
    return invalid(
        "the arc count differs from that of the current ring; double the arcs in a separate step");
  if (request.members.empty()) return invalid("no members would remain to own arcs");
  if (request.members.size() > std::min<std::size_t>(arcs, member_max))
    return invalid(std::to_string(request.members.size()) + " members for " + std::to_string(arcs) +
                   " arcs: double the arcs first");
  if (request.n < 1 || request.n > replicas_max)
    return invalid("n is " + std::to_string(request.n) + "; it must be 1 to " +
                   std::to_string(replicas_max));
  if (!request.arc_bytes.empty() && request.arc_bytes.size() != arcs)
    return invalid("a size is required for each arc");
  for (const Member& member : request.members)
    if (member.weight < 1 || member.weight > weight_max)
      return invalid("the weight of node " + std::to_string(to_integer(member.id)) + " is " +
                     std::to_string(member.weight) + "; it must be 1 to " +
                     std::to_string(weight_max));
  return {};
}

// Who owned when today's lists were made, or nothing if an owner is missing.
std::optional<std::vector<Member>> members_today(const PlanRequest& request) {
  std::vector<Member> today = request.today;
  if (today.empty()) {
    today = request.members;
    for (const NodeId owner : request.owners)
      if (std::ranges::find(today, owner, &Member::id) == today.end())
        today.push_back({owner, "", 1});
  }
  for (const NodeId owner : request.owners)
    if (std::ranges::find(today, owner, &Member::id) == today.end()) return std::nullopt;
  return sorted(std::move(today));
}

Binding binding(const Ideal& ideal) {
  if (ideal.zones_bind) return Binding::zones;
  if (ideal.weights_bind) return Binding::weights;
  const bool coarse = std::ranges::min(ideal.replicas) < 50 * replica_parts;
  return coarse ? Binding::coarse : Binding::none;
}

}  // namespace

Result<Plan> make_plan(const PlanRequest& request) {
  const auto arcs = request.owners.empty() ? request.arc_count
                                           : static_cast<std::uint32_t>(request.owners.size());
  if (Status valid = validate(request, arcs); !valid) return valid.error();
  std::optional<std::vector<Member>> members = sorted(request.members);
  if (!members) return invalid("a member is listed twice");
  std::optional<Ring> before;
  bool changed = true;
  if (!request.owners.empty()) {
    std::optional<std::vector<Member>> today = members_today(request);
    if (!today)
      return invalid(
          "a current owner is missing from the current members, or a member is listed twice");
    changed = *today != *members;
    before.emplace(0, request.owners, std::move(*today));
  }
  std::vector<NodeId> owners;
  Problem problem = make_problem(before, *members, arcs, request.n);
  problem.even_spacing = request.even_spacing;
  for (const Seat seat : settle(std::move(problem), changed)) owners.push_back((*members)[seat].id);
  const Ideal ideal = ideal_loads(*members, arcs, request.n);
  Plan plan = explain(request, before, Ring(0, owners, *std::move(members)), ideal);
  plan.owners = std::move(owners);
  plan.binding = binding(ideal);
  return plan;
}

}  // namespace ouro::ring
