// What the engine says of many keys at once.
//
// Reads of bounded work, for a lane.
#pragma once

#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/scan/page.hpp"
#include "runtime/steps.hpp"

#include <cstddef>
#include <vector>

namespace ouro::kv {

/// Bounds of one page. The first key is always taken.
struct PageLimits {
  std::size_t bytes = std::size_t{4} << 20;           ///< Of the values and keys in the answer.
  std::size_t visited_bytes = std::size_t{16} << 20;  ///< Of all that lies between them.
};

/// In key order. Keys, clocks and streams are of one state of the database.
/// The page ends early once `timer` is late. Borrows `order` and `timer`.
Steps<Result<Page>> read_page(engine::Db& db, const PageOrder& order, PageLimits limits,
                              const StepTimer& timer = untimed);

/// The last keys of the range, ascending. The engine walks forwards only: where to begin is found
/// by halving the range.
Result<Page> read_last(engine::Db& db, const PageOrder& order, const PageLimits& limits);

/// Those of the keys that there are. Error would_block, with ReadMode::cached, if the disk is
/// needed.
Result<Page> look_at(engine::Db& db, const LookOrder& order, ReadMode mode);

/// The nodes for which there are hints, with one seek each.
Result<std::vector<NodeId>> hint_targets(engine::Db& db);

/// What this node keeps of the order's arcs for replicas that are away, as hints. It has seen
/// nothing of the arcs, so whatever it has not got is not taken for absent.
Result<Page> read_kept(engine::Db& db, const cluster::View& view, const PageOrder& order,
                       const PageLimits& limits);

/// The same for a `whole` order: the hints for any target, former owners included, in a page that
/// may end early.
Result<Page> read_hints(engine::Db& db, const PageOrder& order, const PageLimits& limits);

}  // namespace ouro::kv
