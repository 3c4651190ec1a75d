// Whether a member that is alive also serves requests.
#pragma once

#include "cluster/swim/liveness_view.hpp"

namespace ouro::cluster {

/// False if the node reports that it has not loaded or rebuilt its arcs yet. Its replicas then
/// count for no quorum.
inline bool is_serving(const LivenessView& liveness, NodeId node) {
  const MemberLiveness* const member = liveness.find(node);
  return member == nullptr || (member->health & swim::health_not_serving) == 0;
}

}  // namespace ouro::cluster
