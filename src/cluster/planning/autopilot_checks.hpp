// The conditions under which the autopilot refuses to move arcs. Pure.
#pragma once

#include "cluster/planning/autopilot.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster {

/// A refusal without its node and action.
struct Objection {
  RefusalReason reason = RefusalReason::zone_down;
  std::string detail{};
  std::string command{};
};
using Objections = std::vector<Objection>;

/// `ouro cluster lost` for these members.
std::string lost_command(const State& state, const std::set<NodeId>& nodes);

/// operator_staged.
std::optional<Objection> staging_objection(const State& state);
/// zone_down and too_many_down, against taking out `node`.
Objections outage_objections(const State& state, const AutopilotFacts& facts, NodeId node);
/// sole_copy, for all members that are down together.
std::optional<Objection> sole_copy_objection(const State& state, const AutopilotFacts& facts);

/// The members that must still receive an arc or a shard in the running change.
std::set<NodeId> awaited_receivers(const State& state);
/// no_space, for each receiver of the running change to which it applies.
std::map<NodeId, Objection> space_objections(const State& state, const SpaceFacts& space);
/// receiver_down and no_space, against the change that has just begun in `state`. The second needs
/// `facts.space`.
Objections receiver_objections(const State& state, const AutopilotFacts& facts);

}  // namespace ouro::cluster
