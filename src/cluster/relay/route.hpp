// A way around a broken link.
#pragma once

#include "base/node_id.hpp"

#include <compare>

namespace ouro::cluster {

/// Calls for `target` go through the member `via`.
struct Route {
  NodeId target{};
  NodeId via{};

  auto operator<=>(const Route&) const = default;
};

}  // namespace ouro::cluster
