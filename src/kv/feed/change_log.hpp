// What the dot log says of an arc's latest writes.
//
// Reads of bounded work, for a lane. No state, no coroutines.
#pragma once

#include "cluster/state/state.hpp"
#include "engine/db.hpp"
#include "kv/feed/feed_messages.hpp"

#include <cstddef>

namespace ouro::kv {

/// Rows of the log that are read for one order at most.
constexpr std::size_t changes_at_once = 4096;

/// One state of the database: the clock and the log rows belong together. Error busy just after the
/// arcs were doubled.
///
/// A clock has all dots of a closed boot, so it does not show which were writes. The digest in
/// `closed`, the latest closing, does: dots without a row count as no writes only if the rows and
/// the dots that were already reported match it.
Result<std::vector<ArcNews>> read_news(engine::Db& db, const ChangesOrder& order,
                                       std::size_t rows_max = changes_at_once,
                                       const cluster::ClosedBoots* closed = nullptr);

}  // namespace ouro::kv
