// Marks the arcs that a node has filled from its own region only. They do not count for `global`
// reads until the other regions have delivered too (kv/rebuild/refill.hpp).
#pragma once

#include "engine/db.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "runtime/task.hpp"

#include <string_view>

namespace ouro::kv {

/// A row of the table `clocks`. It does not say which arcs, so after a restart all are marked.
inline constexpr std::string_view regional_mark_key = "lost-regional";

// Both are durable when they return. Call them on the control loop, so that they stay in order.
Task<Status> mark_regional(engine::Db& db, RebuildGate& gate, TokenRange range);
Task<Status> forget_regional(engine::Db& db);

}  // namespace ouro::kv
