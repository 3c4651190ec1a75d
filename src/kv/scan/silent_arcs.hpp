// Why can a list not read some arcs?
#pragma once

#include "cluster/state/view.hpp"
#include "kv/scan/coverage.hpp"

#include <functional>
#include <string>

namespace ouro::kv {

/// Names the arcs of which fewer owners answer than a list needs, and the nodes that do not. For
/// people. In a cluster with regions it begins with the regions of those nodes.
std::string silent_arcs(const cluster::View& view,
                        const std::function<ScanQuorums(ring::Arc)>& quorums,
                        const std::function<bool(NodeId)>& answers);

}  // namespace ouro::kv
