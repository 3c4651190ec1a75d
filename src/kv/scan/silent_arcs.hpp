// Why can a list not read some arcs?
#pragma once

#include "cluster/state/view.hpp"

#include <cstddef>
#include <functional>
#include <string>

namespace ouro::kv {

/// Names the arcs of which fewer owners answer than a list needs, and the nodes that do not. For
/// people. `needed`: of an arc that so many nodes own.
std::string silent_arcs(const cluster::View& view, unsigned family,
                        const std::function<std::size_t(ring::Arc, std::size_t)>& needed,
                        const std::function<bool(NodeId)>& answers);

}  // namespace ouro::kv
