// The autopilot's steps, and the commands with which operators control it.
#include "base/feature.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/auto_actions.hpp"
#include "cluster/state/holder_sets.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/node_keys.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/state_view.hpp"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

namespace ouro::cluster::apply_parts {
namespace {

Status check_autopilot_on(const State& state) {
  if (state.autopilot.enabled) return {};
  return refuse(ErrorCode::denied, "the autopilot is off: run ouro cluster autopilot on");
}

Status check_decided_at(const State& state, Epoch epoch) {
  if (epoch != state.epoch)
    return refuse(ErrorCode::stale_epoch, "the cluster has changed since the autopilot decided");
  return check_autopilot_on(state);
}

std::string auto_action_text(const State& state, AutoAction action, NodeId node) {
  const std::string who = title(state, node);
  switch (action) {
    case AutoAction::join:
      return who + " is stable and joins";
    case AutoAction::out:
      return who + (state.autopilot.out.at(node).sick ? " is sick" : " is down") +
             " and is taken out";
    case AutoAction::restore:
      return who + " is back and regains its weight";
    case AutoAction::rename:
      return who + " is down, and a new node takes its name";
    case AutoAction::replace:
      return who + " is replaced, and its arcs move to its successor";
    case AutoAction::take_back:
      return who + " is back and regains its name, because its successor is down";
    case AutoAction::retire:
      return who + " is retired, and its arcs move";
    case AutoAction::remove:
      return who + (state.members.at(node).lost ? " was declared lost and is removed"
                                                : " is removed: other nodes have all its writes");
    case AutoAction::double_arcs:
      return "the arcs are doubled, because a region would have fewer than ten per node";
    case AutoAction::abort:
      return who + " went down while it received arcs, so the change is rolled back";
    case AutoAction::mark:
      return "a node was given up while another is down, so writes may have a single copy";
    case AutoAction::unmark:
      break;
  }
  return "all members are in sync, so no write has a single copy";
}

Applied record_action(State& state, const Origin& origin, AutoAction action, NodeId node,
                      std::string detail = {}) {
  if (detail.empty()) detail = auto_action_text(state, action, node);
  const Member* const known = member(state, node);
  std::vector<std::uint64_t>& counts = state.autopilot.counts;
  counts.resize(std::max(counts.size(), static_cast<std::size_t>(action) + 1));
  ++counts[static_cast<std::size_t>(action)];
  std::deque<AutoRecord>& history = state.autopilot.history;
  if (history.size() == AutopilotState::history_max) history.pop_front();
  history.push_back(
      {state.epoch, origin.wall_us, action, known != nullptr ? known->name : "", detail});
  return told(state, origin, std::move(detail));
}

void set_mark(State& state, SingleCopyMark mark) {
  state.autopilot.mark = mark;
  state.autopilot.marked_at = state.epoch;
}

/// An existing entry is kept.
OutMember& list_as_out(State& state, NodeId node) {
  const OutMember out{OutReason::down, seat(state, node)->weight, state.members.at(node).name};
  return state.autopilot.out.try_emplace(node, out).first->second;
}

/// The member is to own arcs again.
void recall_member(State& state, NodeId node) {
  if (is_out(state, node) || running_action(state, node) != nullptr)
    state.autopilot.out.at(node).reason = OutReason::down;
  else
    state.autopilot.out.erase(node);
}

void give_up_name(State& state, NodeId node) {
  list_as_out(state, node).reason = OutReason::replaced;
  std::string name = "old-" + std::to_string(to_integer(node));
  while (member_named(state, name)) name += "'";
  state.members.at(node).name = std::move(name);
}

/// The node that has the TLS key of a replaced member: the last one to use its name. Earlier nodes
/// of that name may have had other keys.
std::optional<NodeId> key_heir(const State& state, NodeId node, const std::string& name) {
  std::vector<NodeId> owners;
  for (const auto& [owner, key] : state.node_keys)
    if (std::ranges::count(former_key_owners(state, owner), node) > 0 &&
        may_inherit_key(state, owner, name))
      owners.push_back(owner);
  if (owners.empty()) return std::nullopt;
  // Members on release 0.5.0 take the first, and all must reach the same state.
  if (!supports(state.feature_level, Feature::absent_replicas)) return owners.front();
  return std::ranges::max(owners, {}, [&](NodeId owner) {
    const auto removed = state.removed.find(owner);
    const Epoch member_until =
        removed != state.removed.end() ? removed->second.removed : state.epoch;
    return std::tuple(successor_of(state, node) == owner, member_until, owner);
  });
}

Result<Applied> take_back(State& state, NodeId node, const Origin& origin) {
  const auto out = state.autopilot.out.find(node);
  if (out == state.autopilot.out.end() || out->second.reason != OutReason::replaced)
    return invalid(title(state, node) + " was not replaced");
  begin(state);
  if (const std::optional<NodeId> heir = key_heir(state, node, out->second.name)) {
    state.node_keys[node] = state.node_keys.at(*heir);
    state.node_keys.erase(*heir);
  }
  if (const std::optional<NodeId> successor = successor_of(state, node))
    give_up_name(state, *successor);
  state.members.at(node).name = out->second.name;
  recall_member(state, node);
  return record_action(state, origin, AutoAction::take_back, node);
}

/// A node that is only staged has no arcs to move.
Result<Applied> take_staged_out(State& state, NodeId node, bool sick, const Origin& origin) {
  if (state.change || !state.staged.contains(node) || state.table.seats.contains(node))
    return invalid(title(state, node) + " cannot be taken out without a plan");
  state.staged_at = begin(state);
  list_as_out(state, node).sick = sick;
  (state.table.seats[node] = state.staged.at(node).seat).weight = 0;
  state.staged.erase(node);
  fence_all(state);
  return record_action(state, origin, AutoAction::out, node);
}

Result<Applied> remove_without_arcs(State& state, NodeId node, const Origin& origin) {
  if (const Status known = check_member(state, node); !known) return known.error();
  const Member& victim = state.members.at(node);
  const auto seated = state.table.seats.find(node);
  const bool is_busy = seated != state.table.seats.end() &&
                       (seated->second.weight > 0 || staged_action(state, node) != nullptr);
  if (state.change || is_busy ||
      (!victim.lost && (!is_out(state, node) || has_shards(state, node))))
    return invalid(title(state, node) + " is not out");
  if (!victim.lost && !victim.leftover.empty() && state.autopilot.mark != SingleCopyMark::clear)
    return refuse(ErrorCode::denied, title(state, node) + " may have the only copy of a write");
  state.staged_at = begin(state);
  Applied applied = record_action(state, origin, AutoAction::remove, node);
  if (!victim.lost) state.autopilot.rejoins[node] = Rejoin::discard_data;
  state.table.seats.erase(node);
  state.staged.erase(node);
  remove_member(state, node);
  return applied;
}

/// The actions that need no plan.
Result<Applied> act_at_once(State& state, const AutoStep& step, const Origin& origin) {
  const auto [node, action] = *step.actions.begin();
  if (action == AutoAction::take_back) return take_back(state, node, origin);
  if (action == AutoAction::out)
    return take_staged_out(state, node, step.down.contains(node) && step.down.at(node), origin);
  if (action == AutoAction::remove) return remove_without_arcs(state, node, origin);
  Result<Applied> applied = invalid("the action " + std::string(name(action)) + " does not apply");
  if (action == AutoAction::double_arcs) {
    applied = carry_out(state, DoubleArcs{2 * state.arc_count()}, origin);
  } else if (action == AutoAction::abort && state.change && !state.change->aborting) {
    applied = carry_out(state, Abort{state.change->id}, origin);
  } else if (action == AutoAction::mark ||
             (action == AutoAction::unmark && state.autopilot.mark == SingleCopyMark::suspended)) {
    begin(state);
    set_mark(state, action == AutoAction::mark ? SingleCopyMark::set : SingleCopyMark::clear);
    return record_action(state, origin, action, node);
  }
  if (applied) applied->what = record_action(state, origin, action, node).what;
  return applied;
}

}  // namespace

void mark_unproven_removal(State& state, NodeId node) {
  const auto needs_proof = [&](const auto& entry) {
    const Member& other = state.members.at(entry.first);
    return entry.first != node && !other.lost && !other.leftover.empty();
  };
  if (!state.autopilot.enabled || state.autopilot.mark == SingleCopyMark::set ||
      rejoin_of(state, node) != Rejoin::never || state.members.at(node).leftover.empty() ||
      std::ranges::none_of(state.autopilot.out, needs_proof))
    return;
  set_mark(state, SingleCopyMark::set);
  const Origin origin{std::string(autopilot_origin), state.audit.back().origin.wall_us};
  record_action(state, origin, AutoAction::mark, NodeId{});
}

void track_intended_owners(State& state) {
  AutopilotState& autopilot = state.autopilot;
  if (!autopilot.enabled || !supports(state.feature_level, Feature::absent_replicas)) return;
  for (const auto& [node, action] : state.change->actions) {
    const bool drains = action.kind == ActionKind::leave || action.seat.weight == 0;
    if (!drains || seat(state, node)->weight == 0) continue;
    const auto out = autopilot.out.find(node);
    if (!state.members.at(node).lost &&
        (out == autopilot.out.end() || out->second.reason == OutReason::retired)) {
      autopilot.intended_owners = 0;
      return;
    }
    autopilot.intended_owners = std::max(autopilot.intended_owners, owner_count(state));
  }
}

void end_automatic_actions(State& state, Change& change) {
  const bool automatic = change.began == state.autopilot.change;
  bool fences = false;
  for (const auto& [node, action] : change.actions) {
    const auto out = state.autopilot.out.find(node);
    if (out == state.autopilot.out.end()) continue;
    const auto seated = state.table.seats.find(node);
    const bool owns = seated != state.table.seats.end() && seated->second.weight > 0;
    const bool overruled = !automatic && !change.aborting && action.kind == ActionKind::adjust;
    if (out->second.reason == OutReason::down ? owns || out->second.weight == 0 : owns && overruled)
      state.autopilot.out.erase(out);
    else
      fences = true;
  }
  // After a rollback, a member may have nothing to hand over.
  std::erase_if(state.autopilot.absent, [&state](const auto& entry) {
    return state.members.at(entry.first).leftover.empty();
  });
  // P6: a coordinator that still counts on a member that is out gets no second vote.
  if (fences) fence_all(state);
  // The autopilot decides again, so only joins are staged after a rollback.
  if (automatic)
    std::erase_if(change.actions,
                  [](const auto& entry) { return entry.second.kind != ActionKind::join; });
}

Result<Applied> carry_out(State& state, const AutoStep& step, const Origin& origin) {
  if (const Status current = check_decided_at(state, step.epoch); !current) return current.error();
  if (step.target.empty() && step.actions.size() == 1) return act_at_once(state, step, origin);
  if (state.change || step.actions.empty())
    return invalid("a topology change is running, or the step has no action");
  Result<Actions> actions = change_actions(state, step.actions, origin);
  if (!actions) return actions.error();
  Change change;
  change.target = {step.target, seats_with(state.table.seats, *actions), {}, step.other_targets};
  change.target.first = first_region_with(state, change.target.seats);
  if (const Status valid = check_new_table(state, change.target); !valid) return valid.error();

  state.autopilot.change = state.staged_at = begin(state);
  for (const auto& [node, action] : step.actions) {
    if (actions->at(node).kind == ActionKind::adjust) list_as_out(state, node);
    if (step.down.contains(node) && actions->at(node).kind == ActionKind::adjust) {
      state.autopilot.out.at(node).sick = step.down.at(node);
      state.autopilot.absent[node].insert(replicated_arcs(placement_view(state), node));
    }
    record_action(state, origin, action, node);
    state.staged.erase(node);
  }
  change.actions = *std::move(actions);
  change.origin = origin;
  return begin_change(state, std::move(change), "the autopilot's plan was committed");
}

Result<Applied> carry_out(State& state, const ClaimName& claim, const Origin& origin) {
  if (const Status current = check_decided_at(state, claim.epoch); !current) return current.error();
  const std::optional<NodeId> old = member_named(state, claim.join.name);
  if (!old || member_with_instance(state, claim.join.registration.instance))
    return invalid("the name " + claim.join.name + " is free, or its claimant is a member");
  State next = state;
  give_up_name(next, *old);
  Result<Applied> joined = carry_out(next, claim.join, origin);
  if (!joined) return joined;
  Seat& successor = next.staged.at(joined->node).seat;
  if (successor.region != region_of(state, *old))
    return invalid("a node can only be replaced within its region");
  successor.weight = next.autopilot.out.at(*old).weight;
  record_action(next, origin, AutoAction::rename, *old,
                auto_action_text(state, AutoAction::rename, *old));
  state = std::move(next);
  return joined;
}

Result<Applied> carry_out(State& state, const SetAutopilot& set, const Origin& origin) {
  if (const Status able = require(state.feature_level, Feature::autopilot, "the autopilot"); !able)
    return able.error();
  AutopilotState& autopilot = state.autopilot;
  const bool enabled = set.enabled.value_or(autopilot.enabled);
  const std::uint32_t down_after = set.down_after_seconds.value_or(autopilot.down_after_seconds);
  const std::uint32_t stable_for = set.stable_for_seconds.value_or(autopilot.stable_for_seconds);
  if (stable_for == 0 || std::max(down_after, stable_for) > AutopilotState::seconds_max)
    return invalid("down_after and stable_for must be from 1 second to 365 days");
  const std::string what =
      std::string("the autopilot is ") + (enabled ? "on" : "off") +
      ", with down_after=" + (down_after == 0 ? "never" : std::to_string(down_after) + "s") +
      " and stable_for=" + std::to_string(stable_for) + "s";
  if (enabled == autopilot.enabled && down_after == autopilot.down_after_seconds &&
      stable_for == autopilot.stable_for_seconds)
    return already(state, what);
  begin(state);
  // Nothing has tracked the writes while it was off.
  if (enabled && !autopilot.enabled) set_mark(state, SingleCopyMark::set);
  if (!enabled) autopilot.intended_owners = 0;
  autopilot.enabled = enabled;
  autopilot.down_after_seconds = down_after;
  autopilot.stable_for_seconds = stable_for;
  return told(state, origin, what);
}

Result<Applied> carry_out(State& state, const MarkSingleCopy& mark, const Origin& origin) {
  std::string what = title(state, mark.node) +
                     (mark.rebuilt ? " was rebuilt while a member was down"
                                   : " got a write that needs one vote or no sync") +
                     ", so writes may have a single copy";
  if (!state.autopilot.enabled || state.autopilot.mark == SingleCopyMark::set)
    return already(state, std::move(what));
  begin(state);
  set_mark(state, SingleCopyMark::set);
  return record_action(state, origin, AutoAction::mark, NodeId{}, std::move(what));
}

Result<Applied> carry_out(State& state, const SuspendMark& /*suspend*/, const Origin& origin) {
  if (const Status on = check_autopilot_on(state); !on) return on.error();
  if (state.autopilot.mark == SingleCopyMark::clear) return already(state, "the mark is not set");
  const std::string what = "the mark is cleared as soon as all members are in sync";
  if (state.autopilot.mark == SingleCopyMark::suspended) return already(state, what);
  begin(state);
  set_mark(state, SingleCopyMark::suspended);
  fence_all(state);  // stops the writes that began under the mark
  settle(state);
  return told(state, origin, what);
}

Result<Applied> carry_out(State& state, const AdmitMember& admit, const Origin& origin) {
  if (const Status on = check_autopilot_on(state); !on) return on.error();
  if (const std::optional<NodeId> node = member_named(state, admit.name)) {
    const auto out = state.autopilot.out.find(*node);
    if (out == state.autopilot.out.end() || out->second.reason != OutReason::retired)
      return refuse(
          ErrorCode::exists,
          title(state, *node) + " is a member: only a removed or retired node needs this");
    begin(state);
    recall_member(state, *node);
    return told(state, origin, title(state, *node) + " is no longer retired");
  }
  std::optional<NodeId> last;
  for (const auto& [node, removed] : state.removed)
    if (removed.name == admit.name && (!last || removed.removed >= state.removed.at(*last).removed))
      last = node;
  if (!last) return refuse(ErrorCode::not_found, "no removed node has the name " + admit.name);
  const std::string what = title(state, *last) + " may join again, and keeps its data in removed/";
  if (rejoin_of(state, *last) == Rejoin::keep_data) return already(state, what);
  begin(state);
  state.autopilot.rejoins[*last] = Rejoin::keep_data;
  return told(state, origin, what);
}

Result<Applied> carry_out(State& state, const RetireMembers& retire, const Origin& origin) {
  if (const Status on = check_autopilot_on(state); !on) return on.error();
  if (retire.nodes.empty()) return invalid("no node is specified: list the nodes to retire");
  std::map<NodeId, Seat> seats = seats_after(state);
  for (const auto& [node, out] : state.autopilot.out)
    if (out.reason != OutReason::down) seats.erase(node);
  std::string what = "retired:";
  bool is_new = false;
  for (const NodeId node : retire.nodes) {
    if (const Status known = check_member(state, node); !known) return known.error();
    const auto out = state.autopilot.out.find(node);
    is_new = is_new || out == state.autopilot.out.end() || out->second.reason != OutReason::retired;
    seats.erase(node);
    what += " " + title(state, node);
  }
  if (!is_new) return already(state, what);
  if (const Status enough = check_enough_nodes(state, seats); !enough) return enough.error();
  begin(state);
  for (const NodeId node : retire.nodes) list_as_out(state, node).reason = OutReason::retired;
  return told(state, origin, what);
}

}  // namespace ouro::cluster::apply_parts
