// What the engine says of a bucket's keys in the order of their names.
#pragma once

#include "engine/db.hpp"
#include "kv/scan/name_page.hpp"
#include "runtime/steps.hpp"

#include <cstddef>

namespace ouro::kv {

/// Bounds of one page. The first key is always taken.
struct NameLimits {
  std::size_t bytes = std::size_t{4} << 20;  ///< Of the values and keys in the answer.
  std::size_t rows = std::size_t{1} << 16;   ///< Names that are looked at, whosever they are.
  std::size_t visited_bytes = std::size_t{16} << 20;  ///< Of the records that are read for them.
};

/// Names and objects of one state of the database. Errors: would_block, with ReadMode::cached, if
/// the disk is needed; unsupported while not every key has its name here (see is_indexed()).
/// For a secondary index, not_found instead: it is not built for all of the order's arcs.
/// The page ends early once `timer` is late. Borrows `order` and `timer`.
Steps<Result<NamePage>> read_names(engine::Db& db, const NameOrder& order, NameLimits limits,
                                   ReadMode mode, const StepTimer& timer = untimed);

}  // namespace ouro::kv
