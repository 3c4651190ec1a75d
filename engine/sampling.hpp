// Estimates sums over a table, such as its bytes or keys, without reading all of it.
//
// Blocks are chosen at even distances in the files, so with a probability proportional to their
// size, and each entry is weighted by the inverse of that probability (Horvitz and Thompson, 1952).
// The result does not depend on how keys are distributed, and large values are not overlooked.
//
// Thread-safe and blocking. `db` must come from Db::open().
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace ouro::engine {

struct SampleOptions {
  Range range = {};
  /// About how many blocks are read; at least 1. Files with fewer are read whole.
  std::size_t blocks = 1024;
  /// Values that fill a block alone are thinned out until they are within either limit.
  std::uint64_t large_bytes = std::uint64_t{64} << 20;
  std::size_t large_values = 64;
  /// Such a value is not read if this returns false for the first eight bytes of its key, as a
  /// big-endian number. Null: all are wanted.
  std::function<bool(std::uint64_t token)> wants_large = {};
};

struct SampledEntry {
  std::string_view key;
  std::string_view value;   ///< Only the head, if the value is in a value file.
  double weight = 1;        ///< How many entries it stands for; 1 if it was certain to be chosen.
  double stored_bytes = 0;  ///< Its share of its block on disk, and its body; 0 in a memtable.
  std::size_t value_size = value.size();  ///< Of the whole value.
};

using SampleVisitor = std::function<Status(const SampledEntry&)>;

/// Visits the live entries of the chosen blocks and all those of the memtables, in no particular
/// order. Stops at the first error, also of `visit`.
Status sample_table(const Db& db, TableId table, const SampleOptions& options,
                    const SampleVisitor& visit);

/// The size on disk of the blocks that begin in `range`, with their bodies and hidden entries.
/// Reads only indexes.
Result<std::uint64_t> stored_bytes(const Db& db, TableId table, const Range& range);

}  // namespace ouro::engine
