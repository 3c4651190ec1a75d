// The closed boots of the metadata (cluster::ClosedBoots) as dots.
#pragma once

#include "base/node_id.hpp"
#include "kv/model/dot_set.hpp"

#include <map>

namespace ouro::kv {

/// All dots of the boots up to the ones named.
inline DotSet dots_of(const std::map<NodeId, Boot>& up_to) {
  DotSet dots;
  for (const auto& [node, boot] : up_to) dots.add_closed({node, boot});
  return dots;
}

}  // namespace ouro::kv
