#include "kv/model/targets.hpp"

namespace ouro::kv {

NodeList write_coordinators(std::span<const NodeId> preference_list, NodeId self,
                            const Reachable& reachable) {
  NodeList candidates;
  for (const NodeId node : preference_list)
    if (node == self || reachable(node)) candidates.push_back(node);
  return candidates;
}

}  // namespace ouro::kv
