// In which order a write goes to the replicas of its key.
#pragma once

#include "base/node_id.hpp"
#include "kv/model/node_list.hpp"
#include "kv/request.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace ouro::kv {

using Reachable = std::function<bool(NodeId)>;

/// Who may coordinate a write, best first: the reachable primaries (self always is) in the list's
/// order. Empty: a fallback must.
NodeList write_coordinators(std::span<const NodeId> preference_list, NodeId self,
                            const Reachable& reachable);

}  // namespace ouro::kv
