// Translates the autopilot's actions into those of a topology change.
#pragma once

#include "cluster/state/state.hpp"

namespace ouro::cluster {

/// Whether the action gives its node weight 0.
constexpr bool drains_node(AutoAction action) {
  return action == AutoAction::out || action == AutoAction::replace || action == AutoAction::retire;
}

/// Error invalid_argument if an action moves no arcs, or does not fit its node.
inline Result<Actions> change_actions(const State& state, const AutoActions& wanted,
                                      const Origin& origin) {
  Actions actions;
  for (const auto& [node, action] : wanted) {
    const auto seated = state.table.seats.find(node);
    const auto staged = state.staged.find(node);
    const bool is_free = seated != state.table.seats.end() && staged_action(state, node) == nullptr;
    const bool drains = drains_node(action);
    if (action == AutoAction::join && staged != state.staged.end() &&
        staged->second.kind == ActionKind::join) {
      actions[node] = staged->second;
    } else if (is_free && action == AutoAction::remove && state.members.at(node).lost) {
      actions[node] = {ActionKind::leave, NodeId{}, Seat{}, origin};
    } else if (is_free && (drains || (action == AutoAction::restore && is_out(state, node)))) {
      actions[node] = {ActionKind::adjust, NodeId{}, seated->second, origin};
      actions[node].seat.weight = drains ? 0 : state.autopilot.out.at(node).weight;
    } else {
      return Error{ErrorCode::invalid_argument, "the action " + std::string(name(action)) +
                                                    " does not apply to " + title(state, node)};
    }
  }
  return actions;
}

}  // namespace ouro::cluster
