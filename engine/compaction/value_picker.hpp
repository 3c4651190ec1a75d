// Decides which value files a compaction empties. Pure.
//
// Compactions copy pointers, not values. A value file is removed once no table file points into it,
// so its garbage is collected by relocating its live values while those table files are rewritten.
#pragma once

#include "engine/compaction/compaction_picker.hpp"
#include "engine/options.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace ouro::engine {

/// What the picker knows of a value file.
struct ValueFileShape {
  std::uint64_t number = 0;
  std::uint64_t live = 0;     ///< Bytes that table files point to.
  std::uint64_t garbage = 0;  ///< All others.
  bool damaged = false;       ///< It, or a table file that points into it.

  double garbage_share() const {
    return static_cast<double>(garbage) / static_cast<double>(garbage + live);
  }
};

/// The value files of one table, by ascending number.
using ValueShape = std::span<const ValueFileShape>;

/// The numbers, ascending, of the first of `candidates` and of as many of the following as one
/// collection may copy with `room` bytes of free space.
std::vector<std::uint64_t> collection_batch(std::span<const ValueFileShape> candidates,
                                            const Options& options, std::uint64_t room);

/// If garbage exceeds its share of the value files, the next table file to rewrite in order to
/// empty the worst of them. Writes at most `room` bytes.
std::optional<CompactionPlan> pick_collection(const TableShape& shape, ValueShape values,
                                              const Options& options, std::uint64_t room);

/// What add_relocations() looks at.
struct RelocationScope {
  const TableShape& shape;
  ValueShape values;
  const Options& options;
  std::uint64_t room = UINT64_MAX;  ///< For all that the plan writes.
};

/// Extends `plan.relocate` by the files that are mostly garbage, and by those of which the inputs
/// use only small pieces. The latter bounds the number of value files, and how many a scan
/// alternates between.
void add_relocations(CompactionPlan& plan, const RelocationScope& scope);

}  // namespace ouro::engine
