// Finds the index rows of a key whose value is unreadable, so that they cannot be computed.
#pragma once

#include "kv/replica/home_state.hpp"
#include "runtime/task.hpp"

namespace ouro::kv {

/// Scans the key's partition in each of its indexes, and sets KeyState::found_rows. It stops after
/// half of the time until `deadline`: the key must stay writable, and a row that remains only costs
/// queries time (rule I6). The caller holds the key.
Task<Status> search_index_rows(HomeState& state, HomeState::HeldKey key, Instant deadline);

}  // namespace ouro::kv
