// The states of the replicas of arcs or shards, as far as one node can tell.
#pragma once

#include "base/node_id.hpp"
#include "runtime/clock.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

namespace ouro::kv {

/// From best to worst. The numbers are sent between nodes.
enum class ReplicaState : std::uint8_t {
  current,  ///< It has every write that is older than a few seconds.
  moving,
  unknown,
  behind,
  rebuilding,
  down,
};

/// The replicas that are not current, by node and the number of the arc or shard.
using ReplicaStates = std::map<std::pair<NodeId, unsigned>, ReplicaState>;

/// Of several findings about one replica, the worst counts.
inline void note_state(ReplicaStates& states, NodeId node, unsigned partition, ReplicaState state) {
  if (state == ReplicaState::current) return;
  ReplicaState& known = states[{node, partition}];
  known = std::max(known, state);
}

/// What anti-entropy has found about the replicas of this node's arcs.
struct ArcFindings {
  ReplicaStates states{};
  std::uint32_t arc_count = 0;  ///< Of the ring; 0 if some arcs were not examined.
  Instant at{};
};

}  // namespace ouro::kv
