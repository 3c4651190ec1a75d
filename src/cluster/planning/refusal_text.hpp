// The parts of the autopilot's refusals: what they concern, and the commands that end them. Pure.
#pragma once

#include "cluster/planning/autopilot.hpp"
#include "cluster/planning/blocked_moves.hpp"

#include <set>
#include <string>

namespace ouro::cluster {

/// A refusal without its node and action.
struct Objection {
  RefusalReason reason = RefusalReason::zone_down;
  std::string detail{};
  std::string command{};
};

/// "n1, n2". Like all lists here, it names eight and counts the rest.
std::string members_text(const State& state, const std::set<NodeId>& nodes);
/// "arcs 3, 17".
std::string arc_list_text(const ArcBitmap& arcs);
/// The same for the arcs that these members replicate, or are to receive in the running change.
std::string arc_list_text(const State& state, const std::set<NodeId>& nodes);
/// Which arcs and buckets cannot move without which nodes.
std::string blockage_text(const State& state, const Blockage& blockage);

/// Adds to `objection` what to do about the members that are `down`, and a command that the
/// cluster would accept.
Objection with_remedy(Objection objection, const State& state, const AutopilotFacts& facts,
                      const std::set<NodeId>& down);
/// Starts a new node in the region of `node`.
std::string join_command(const State& state, const AutopilotFacts& facts, NodeId node);

}  // namespace ouro::cluster
