// Gives a simulated node a TLS key.
#pragma once

#include "runtime/world.hpp"

#include <memory>
#include <string>

namespace ouro::node {

/// `world`, except that its control loop reports `key` as its own, presents it in requests as a
/// stranger, and rejects strangers whose keys are banned, as the real transport does. Nothing is
/// encrypted. All nodes of a cluster must use it, or none. Borrows both arguments; `key` may
/// change.
std::unique_ptr<World> keyed_world(World& world, const std::string& key);

}  // namespace ouro::node
