// What the dot log says of an arc's latest writes.
//
// Reads of bounded work, for a lane. No state, no coroutines.
#pragma once

#include "engine/db.hpp"
#include "kv/feed/feed_messages.hpp"

#include <cstddef>

namespace ouro::kv {

/// Rows of the log that are read for one order at most.
constexpr std::size_t changes_at_once = 4096;

/// One state of the database: the clock and the log rows belong together. Error busy just after the
/// arcs were doubled.
Result<std::vector<ArcNews>> read_news(engine::Db& db, const ChangesOrder& order,
                                       std::size_t rows_max = changes_at_once);

}  // namespace ouro::kv
