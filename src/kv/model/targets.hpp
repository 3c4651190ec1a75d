// In which order a request goes to the replicas of its key.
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

/// What a read of a node will take.
using Expected = std::function<Duration(NodeId)>;
/// Whether writes are kept for a node that it has yet to get: its answer may be an old one.
using Behind = std::function<bool(NodeId)>;

/// The members of a preference list in the order in which to ask them: the reachable ones (self
/// always is), those that answer quickly before those that are clearly slower or behind, and then
/// the others. Of equals self comes first, else it is the list's order.
NodeList order_for_read(std::span<const NodeId> preference_list, NodeId self,
                        const Reachable& reachable, const Expected& expected,
                        const Behind& behind = {});

/// Who may coordinate a write, best first: the reachable primaries (self always is) in the list's
/// order. Empty: a fallback must.
NodeList write_coordinators(std::span<const NodeId> preference_list, NodeId self,
                            const Reachable& reachable);

}  // namespace ouro::kv
