// Runs tasks concurrently within a coroutine.
#pragma once

#include "runtime/clock.hpp"
#include "runtime/coroutine.hpp"

#include <vector>

namespace ouro {

/// Completes when all `tasks` have, so they may refer to the caller's locals. Unlike a Nursery, it
/// also starts them while the node is shutting down. `clock` is that of the calling loop.
Task<void> when_all(Clock& clock, std::vector<Task<void>> tasks);

}  // namespace ouro
