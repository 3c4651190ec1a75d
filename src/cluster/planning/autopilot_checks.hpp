// The conditions under which the autopilot refuses to move arcs. Pure.
#pragma once

#include "cluster/planning/autopilot.hpp"
#include "cluster/planning/refusal_text.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace ouro::cluster {

using Objections = std::vector<Objection>;

/// operator_staged.
std::optional<Objection> staging_objection(const State& state);
/// name_in_use, against a claim to the name of a running member.
Objection claim_objection(const State& state, const AutopilotFacts& facts, const Join& claim);
/// name_in_use, against the return of a replaced member whose successor is running.
Objection return_objection(const State& state, NodeId node, NodeId successor);
/// zone_down and too_many_down, against taking out `node`.
Objections outage_objections(const State& state, const AutopilotFacts& facts, NodeId node);

/// The members that must still receive an arc or a shard in the running change.
std::set<NodeId> awaited_receivers(const State& state);
/// A damaged node may be unable to send or receive until it is rebuilt from the other replicas of
/// its arcs. Returns those replicas, for the damaged nodes that have an arc left to move.
std::set<NodeId> rebuild_sources(const State& state, const AutopilotFacts& facts);
/// no_space, for each receiver of the running change to which it applies. Needs `facts.space`.
std::map<NodeId, Objection> space_objections(const State& state, const AutopilotFacts& facts);
/// receiver_down and no_space, against the change that has just begun in `state`. The second needs
/// `facts.space`.
Objections receiver_objections(const State& state, const AutopilotFacts& facts);

}  // namespace ouro::cluster
