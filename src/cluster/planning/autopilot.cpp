#include "cluster/planning/autopilot.hpp"

#include "cluster/apply/apply.hpp"
#include "cluster/planning/autopilot_checks.hpp"
#include "cluster/planning/blocked_moves.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/auto_actions.hpp"
#include "cluster/state/layouts.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr std::size_t arcs_per_node_min = 10;
constexpr std::uint32_t automatic_arcs_max = 4096;

bool adds_owner(AutoAction action) {
  return action == AutoAction::join || action == AutoAction::restore;
}

/// The first step that is offered becomes the command. The rest only adds to the report.
class Decider {
 public:
  Decider(const State& state, const AutopilotFacts& facts)
      : state_(state),
        facts_(facts),
        stable_for_(std::chrono::seconds(state.autopilot.stable_for_seconds)),
        down_after_(state.autopilot.down_after_seconds == 0
                        ? Duration::max()
                        : Duration(std::chrono::seconds(state.autopilot.down_after_seconds))) {}

  AutopilotDecision run() && {
    consider_mark();
    for (const Join& claim : facts_.claims) consider_claim(claim);
    if (state_.change) consider_change(*state_.change);
    for (const auto& [node, out] : state_.autopilot.out)
      if (out.reason == OutReason::replaced) consider_return(node);
    for (const auto& [node, known] : state_.members)
      if (running_action(state_, node) == nullptr) consider_member(node);
    gather_joins();
    consider_moves();
    return std::move(decision_);
  }

 private:
  [[nodiscard]] bool is_lost(NodeId node) const { return state_.members.at(node).lost; }

  [[nodiscard]] bool is_listed(NodeId node, OutReason reason) const {
    const auto out = state_.autopilot.out.find(node);
    return out != state_.autopilot.out.end() && out->second.reason == reason;
  }

  [[nodiscard]] std::string name_of(NodeId node) const {
    return node == NodeId{} ? "" : state_.members.at(node).name;
  }

  [[nodiscard]] Result<State> after(const CommandBody& body) const {
    State next = state_;
    const Result<Applied> applied = apply(next, {body, {std::string(autopilot_origin)}});
    if (!applied) return applied.error();
    return next;
  }

  void offer(CommandBody body) {
    if (!decision_.command) decision_.command = std::move(body);
  }
  void offer(NodeId node, AutoAction action) { offer(step_for({{node, action}})); }

  /// Without a plan.
  [[nodiscard]] AutoStep step_for(const AutoActions& actions) const {
    AutoStep step{state_.epoch, actions};
    for (const auto& [node, action] : actions)
      if (drains_node(action) && !facts_.is_healthy(node))
        step.down[node] = action == AutoAction::out && facts_.of(node).was_sick;
    return step;
  }

  [[nodiscard]] Objection awaiting(const std::set<NodeId>& down, RefusalReason reason,
                                   std::string cause) const {
    return with_remedy({reason, std::move(cause)}, state_, facts_, down);
  }

  void refuse(NodeId node, AutoAction action, const Objection& why) {
    std::vector<AutoRefusal>& refusals = decision_.report.refusals;
    const auto is_same = [&](const AutoRefusal& other) {
      return other.action == action && other.reason == why.reason && other.node == name_of(node);
    };
    if (refusals.size() < AutopilotReport::entries_max && std::ranges::none_of(refusals, is_same))
      refusals.push_back({name_of(node), action, why.reason, why.detail, why.command});
  }

  void wait(NodeId node, AutoAction action, Duration left = {}) {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(left).count();
    std::vector<AutoCountdown>& waiting = decision_.report.waiting;
    if (waiting.size() < AutopilotReport::entries_max)
      waiting.push_back({name_of(node), action, static_cast<std::uint32_t>(seconds)});
  }

  /// Whether the node's health has been as it is for `time`. Reports the countdown. For `out` and
  /// `abort`, all of a sickness counts.
  bool is_due(NodeId node, AutoAction action, Duration time) {
    const HealthAge seen = facts_.of(node);
    const bool ends_ownership = action == AutoAction::out || action == AutoAction::abort;
    const Duration age = ends_ownership ? seen.sick_for.value_or(seen.age) : seen.age;
    if (age < time && time != Duration::max()) wait(node, action, time - age);
    return age >= time;
  }

  /// Whether neither a running nor a staged change is in the way. Reports it otherwise.
  bool is_free(NodeId node, AutoAction action) {
    if (staging_)
      refuse(node, action, *staging_);
    else if (stuck_ && drains_node(action))
      refuse(node, action, *stuck_);
    else if (state_.change)
      wait(node, action);
    return !staging_ && !state_.change;
  }

  /// Asks for the proof if there is no valid one.
  bool is_proven(NodeId node, AutoAction action) {
    const auto proof = facts_.proofs.find(node);
    const bool current =
        proof != facts_.proofs.end() &&
        proof->second.epoch >= std::max(state_.holders.changed_at, state_.autopilot.marked_at);
    if (current && proof->second.status) return true;
    if (!state_.change) decision_.proofs_needed.insert(node);
    if (!current) {
      wait(node, action);
      return false;
    }
    const std::string why = " (" + proof->second.status.error().message + "). Fix that";
    if (node == NodeId{})
      refuse(node, action,
             {RefusalReason::unproven, "the members are not in sync" + why, "ouro cluster status"});
    else
      refuse(node, action,
             awaiting({node}, RefusalReason::unproven,
                      "the other holders of " + arc_list_text(state_.members.at(node).leftover) +
                          " are not in sync" + why + ", or else"));
    return false;
  }

  // P5. A node that an operator gives up may have the second copy of a write whose first copy is on
  // another node that is down.
  void consider_mark() {
    const std::map<NodeId, Seat> staying = seats_after(state_);
    bool any_lost = false, any_down = false;
    for (const auto& [node, known] : state_.members) {
      if (is_drained(state_, node) || (!known.lost && facts_.is_healthy(node))) continue;
      const bool leaves = state_.table.seats.contains(node) && !staying.contains(node) &&
                          !(state_.change && state_.change->aborting);
      (known.lost || leaves ? any_lost : any_down) = true;
    }
    const SingleCopyMark mark = state_.autopilot.mark;
    if (any_lost && any_down && mark != SingleCopyMark::set)
      offer(NodeId{}, AutoAction::mark);
    else if (mark == SingleCopyMark::suspended && is_proven(NodeId{}, AutoAction::unmark))
      offer(NodeId{}, AutoAction::unmark);
  }

  // P4.
  void consider_claim(const Join& claim) {
    const std::optional<NodeId> old = member_named(state_, claim.name);
    const ClaimName command{state_.epoch, claim};
    if (!old || !after(command)) return;
    if (is_lost(*old) || (facts_.is_dead(*old) && is_due(*old, AutoAction::rename, stable_for_)))
      offer(command);
    else if (facts_.is_healthy(*old) || facts_.is_sick(*old))
      refuse(*old, AutoAction::rename, claim_objection(state_, facts_, claim));
  }

  void consider_return(NodeId node) {
    if (is_lost(node) || !facts_.is_healthy(node)) return;
    const std::optional<NodeId> successor = successor_of(state_, node);
    if (!successor || is_lost(*successor) || facts_.is_dead(*successor, stable_for_)) {
      if (is_due(node, AutoAction::take_back, stable_for_)) offer(node, AutoAction::take_back);
    } else if (facts_.is_healthy(*successor) && is_drained(state_, node)) {
      refuse(node, AutoAction::take_back, return_objection(state_, node, *successor));
    }
  }

  /// A rollback must not wait for a dead node itself.
  [[nodiscard]] bool can_abort_for(const Change& change, NodeId node) const {
    if (!has_automatic_change(state_) || change.aborting || !change.actions.contains(node))
      return false;
    const Result<State> turned = after(Abort{change.id});
    return turned && std::ranges::all_of(awaited_receivers(*turned),
                                         [this](NodeId other) { return facts_.is_healthy(other); });
  }

  // P10.
  void consider_change(const Change& change) {
    std::set<NodeId> down;
    for (const auto& [node, known] : state_.members)
      if (!known.lost && facts_.is_down(node)) down.insert(node);
    if (down.empty()) return;
    const ArcLists lists(state_);
    const Blockage blocked = BlockedMoves(state_, lists, down).all();
    const std::set<NodeId> receivers = awaited_receivers(state_);
    const std::set<NodeId> needed_to_rebuild = rebuild_sources(state_, facts_);
    std::set<NodeId> needed;
    for (const NodeId node : down) {
      const bool is_source = blocked.nodes.contains(node), receives = receivers.contains(node);
      const Duration patience = is_listed(node, OutReason::replaced) ? stable_for_ : down_after_;
      if (receives && !is_source && patience != Duration::max() && can_abort_for(change, node)) {
        if (is_due(node, AutoAction::abort, patience)) offer(node, AutoAction::abort);
      } else if ((is_source || receives || needed_to_rebuild.contains(node)) &&
                 facts_.is_down(node, stable_for_)) {
        needed.insert(node);
      }
    }
    if (!needed.empty()) refuse_for_change(needed, blocked);
  }

  /// sole_copy for the nodes that the running change is taking out, and change_stuck for others.
  void refuse_for_change(const std::set<NodeId>& needed, const Blockage& blocked) {
    std::set<NodeId> others = needed;
    std::erase_if(others, [&blocked](NodeId node) { return blocked.nodes.contains(node); });
    std::string cause = "the running topology change waits";
    if (!others.empty())
      cause += " for " + members_text(state_, others) + " to receive or to repair some of " +
               arc_list_text(state_, others);
    if (!blocked.nodes.empty()) cause += "; " + blockage_text(state_, blocked);
    stuck_ = awaiting(needed, RefusalReason::change_stuck, std::move(cause));
    for (const NodeId node : needed) {
      Objection objection = *stuck_;
      if (!others.contains(node) && state_.autopilot.out.contains(node))
        objection.reason = RefusalReason::sole_copy;
      refuse(node, AutoAction::out, objection);
    }
  }

  /// How long a member that is out must be healthy to return, or dead to be removed. A node that
  /// keeps crashing is both for a while (P9).
  [[nodiscard]] Duration probation_of(NodeId node) const {
    const bool was_sick = state_.autopilot.out.at(node).sick || facts_.of(node).was_sick;
    return was_sick && is_listed(node, OutReason::down) && down_after_ != Duration::max()
               ? std::max(down_after_, stable_for_)
               : stable_for_;
  }

  void consider_member(NodeId node) {
    const auto seated = state_.table.seats.find(node);
    const bool owns = seated != state_.table.seats.end() && seated->second.weight > 0;
    if (is_lost(node) && owns) {
      moves_[node] = AutoAction::remove;
    } else if (is_lost(node)) {
      consider_removal(node);
    } else if (seated == state_.table.seats.end()) {
      consider_staged(node);
    } else if (owns) {
      consider_owner(node);
    } else if (is_out(state_, node) && facts_.is_dead(node)) {
      if (is_due(node, AutoAction::remove, probation_of(node))) consider_removal(node);
    } else if (is_listed(node, OutReason::down) && facts_.is_healthy(node)) {
      if (is_due(node, AutoAction::restore, probation_of(node))) moves_[node] = AutoAction::restore;
    }
  }

  // P2.
  void consider_staged(NodeId node) {
    if (state_.autopilot.out.contains(node) ||
        (facts_.is_down(node) && is_due(node, AutoAction::out, down_after_))) {
      if (is_free(node, AutoAction::out)) offer(node, AutoAction::out);
    } else if (facts_.is_healthy(node) && is_due(node, AutoAction::join, stable_for_)) {
      moves_[node] = AutoAction::join;
    }
  }

  // P3, P4 and P8.
  void consider_owner(NodeId node) {
    const std::optional<NodeId> successor = successor_of(state_, node);
    if (is_listed(node, OutReason::retired)) {
      moves_[node] = AutoAction::retire;
    } else if (successor && !is_lost(*successor) && facts_.is_healthy(*successor)) {
      if (facts_.is_healthy(*successor, stable_for_)) moves_[node] = AutoAction::replace;
    } else if (facts_.is_down(node) && is_due(node, AutoAction::out, down_after_)) {
      const Seat& place = state_.table.seats.at(node);
      const auto [outage, is_new] = outages_.try_emplace({place.region, place.zone});
      if (is_new) outage->second = outage_objections(state_, facts_, node);
      Objections objections = outage->second;
      if (objections.empty())
        moves_[node] = AutoAction::out;
      else
        std::ranges::copy(objections_to({{node, AutoAction::out}}), std::back_inserter(objections));
      for (const Objection& objection : objections) refuse(node, AutoAction::out, objection);
    }
  }

  // P6.
  void consider_removal(NodeId node) {
    const bool needs_proof = !is_lost(node) && !state_.members.at(node).leftover.empty();
    if (needs_proof && state_.autopilot.mark != SingleCopyMark::clear)
      return refuse(node, AutoAction::remove,
                    awaiting({node}, RefusalReason::marked,
                             "it may have the only copy of a write to " +
                                 arc_list_text(state_.members.at(node).leftover)));
    if (!is_free(node, AutoAction::remove)) return;
    if (facts_.voters.contains(node) || (!is_lost(node) && has_shards(state_, node)))
      return wait(node, AutoAction::remove);
    if (!needs_proof || is_proven(node, AutoAction::remove)) offer(node, AutoAction::remove);
  }

  /// Nodes that start a little apart join in one change. The first waits at most twice as long.
  void gather_joins() {
    const auto can_wait = [this](const auto& move) {
      return move.second == AutoAction::join && !facts_.is_healthy(move.first, 2 * stable_for_);
    };
    if (std::ranges::count(decision_.report.waiting, AutoAction::join, &AutoCountdown::action) ==
            0 ||
        !std::ranges::all_of(moves_, can_wait))
      return;
    for (const auto& [node, action] : std::exchange(moves_, {})) wait(node, action);
  }

  /// Those that need no plan.
  [[nodiscard]] Objections objections_to(const AutoActions& moves) const {
    const Result<Actions> actions = change_actions(state_, moves, {});
    if (!actions) return {};  // an operator has staged something for one of the nodes
    const Status fit = check_enough_nodes(state_, seats_with(state_.table.seats, *actions));
    return fit ? Objections() : too_few_nodes(moves, fit.error());
  }

  [[nodiscard]] Objections too_few_nodes(const AutoActions& moves, const Error& error) const {
    return {{RefusalReason::too_few_nodes, error.message,
             join_command(state_, facts_, moves.begin()->first)}};
  }

  /// P10. A change that cannot end keeps all others from beginning. So it must rebuild something,
  /// and must not leave behind a node that is about to be taken out too.
  [[nodiscard]] std::optional<Objection> sole_copy_objection(const State& begun) const {
    if (!begun.change) return std::nullopt;
    std::set<NodeId> unhealthy;
    for (const auto& [node, known] : begun.members)
      if (!facts_.is_healthy(node)) unhealthy.insert(node);
    const ArcLists lists(begun);
    const Blockage blocked = BlockedMoves(begun, lists, std::move(unhealthy)).all();
    const auto is_decided = [this](NodeId node) {
      return moves_.contains(node) || facts_.is_down(node, down_after_);
    };
    if (blocked.nodes.empty() ||
        (blocked.rebuilds_others && std::ranges::all_of(blocked.nodes, is_decided)))
      return std::nullopt;
    return awaiting(blocked.nodes, RefusalReason::sole_copy, blockage_text(state_, blocked));
  }

  /// The state with only `moves` staged. A successor is staged as a replacement, so that the
  /// planner gives it exactly the arcs of its predecessor.
  [[nodiscard]] Result<State> with_staged(const AutoActions& moves) const {
    Result<Actions> actions = change_actions(state_, moves, {});
    if (!actions) return actions.error();
    for (const auto& [node, action] : moves) {
      const auto heir = moves.find(successor_of(state_, node).value_or(NodeId{}));
      if (heir == moves.end() || !adds_owner(heir->second)) continue;
      Action& replacement = actions->at(heir->first);
      if (replacement.kind == ActionKind::replace) continue;
      replacement.kind = ActionKind::replace;
      replacement.replaces = node;
      actions->erase(node);
    }
    State staged = state_;
    staged.staged = *std::move(actions);
    return staged;
  }

  [[nodiscard]] bool needs_more_arcs(const State& staged) const {
    const std::map<NodeId, Seat> seats = seats_after(staged);
    return state_.arc_count() < automatic_arcs_max &&
           std::ranges::any_of(staged.staged, [&](const auto& entry) {
             return entry.second.kind == ActionKind::join &&
                    arcs_per_node_min * ring_members(seats, entry.second.seat.region).size() >
                        state_.arc_count();
           });
  }

  /// Offers the next step towards `moves`, unless there are objections.
  Objections try_moves(const AutoActions& moves) {
    if (Objections found = objections_to(moves); !found.empty()) return found;
    const Result<State> staged = with_staged(moves);
    if (staged && needs_more_arcs(*staged)) {
      offer(NodeId{}, AutoAction::double_arcs);
      return {};
    }
    const Result<NextOwners> owners = staged ? facts_.plan(*staged) : staged.error();
    if (!owners) return too_few_nodes(moves, owners.error());
    AutoStep step = step_for(moves);
    step.target = owners->owners;
    step.other_targets = owners->others;
    const Result<State> begun = after(step);
    if (!begun) return too_few_nodes(moves, begun.error());
    Objections found = receiver_objections(*begun, facts_);
    if (std::optional<Objection> unsafe = sole_copy_objection(*begun))
      found.push_back(*std::move(unsafe));
    if (found.empty() && facts_.space) offer(step);
    if (!found.empty() && facts_.space && moves == moves_)
      lacking_space_ = space_objections(*begun, facts_);
    decision_.space_needed = found.empty() && !facts_.space;
    return found;
  }

  /// No plan may keep a lost node, and a successor moves together with its predecessor.
  [[nodiscard]] AutoActions moves_of(const std::set<AutoAction>& kinds) const {
    AutoActions some;
    for (const auto& [node, action] : moves_)
      if (action == AutoAction::remove || kinds.contains(action)) some[node] = action;
    for (const auto& [node, action] : moves_) {
      const auto heir = moves_.find(successor_of(state_, node).value_or(NodeId{}));
      if (heir == moves_.end()) continue;
      if (some.contains(node))
        some.insert(*heir);
      else if (adds_owner(heir->second))
        some.erase(heir->first);
    }
    return some;
  }

  /// Without the new owners that lack space, and the members that they would replace.
  [[nodiscard]] AutoActions moves_with_space() const {
    AutoActions some = moves_;
    std::erase_if(some, [this](const auto& move) {
      if (move.second == AutoAction::replace)
        return lacking_space_.contains(successor_of(state_, move.first).value_or(NodeId{}));
      return adds_owner(move.second) && lacking_space_.contains(move.first);
    });
    return some;
  }

  [[nodiscard]] AutoActions moves_in(RegionId region, AutoActions moves) const {
    std::erase_if(moves, [&](const auto& move) {
      return move.second != AutoAction::remove && region_of(state_, move.first) != region;
    });
    return moves;
  }

  // One change for everything moves the least data. If that is refused, a part may be possible.
  void consider_moves() {
    std::erase_if(moves_, [this](const auto& move) { return !is_free(move.first, move.second); });
    if (moves_.empty() || decision_.command) return;
    std::map<AutoActions, Objections> tried;
    const auto succeeds = [&](const AutoActions& part) {
      return !part.empty() && !tried.contains(part) && (tried[part] = try_moves(part)).empty();
    };
    if (succeeds(moves_)) return;
    using enum AutoAction;
    for (const AutoActions& part :
         {moves_, moves_with_space(), moves_of({out, replace}), moves_of({replace}),
          moves_of({join, restore}), moves_of({retire})}) {
      if (succeeds(part)) return;
      for (const auto& [region, region_title] : state_.regions)
        if (succeeds(moves_in(region, part))) return;
    }
    for (const auto& [node, action] : moves_)
      for (const Objection& objection : tried[moves_in(region_of(state_, node), moves_)])
        refuse(node, action, objection);
  }

  const State& state_;
  const AutopilotFacts& facts_;
  const Duration stable_for_;
  const Duration down_after_;
  const std::optional<Objection> staging_ = staging_objection(state_);
  std::optional<Objection> stuck_;  // why the running change cannot end
  std::map<std::pair<RegionId, std::string>, Objections> outages_;  // by zone
  AutoActions moves_;                          // the due actions that need a topology change
  std::map<NodeId, Objection> lacking_space_;  // if all of moves_ were made
  AutopilotDecision decision_;
};

}  // namespace

AutopilotDecision decide(const State& state, const AutopilotFacts& facts) {
  return state.autopilot.enabled ? Decider(state, facts).run() : AutopilotDecision();
}

}  // namespace ouro::cluster
