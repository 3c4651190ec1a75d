// Looking up keys in one state of a database.
#pragma once

#include "engine/db.hpp"
#include "engine/version/read_state.hpp"

#include <functional>
#include <span>

namespace ouro::engine {

/// What all keys of a call have in common.
struct LookupView {
  const ReadState& state;
  std::span<const TableId> disk_ids;  ///< Position in Options::tables -> id on disk.
  Sequence at_most;
  const ReadOptions& options;
  const TableStore& store;
  const std::function<void()>* before_io;  ///< Called before each read from a file; may be null.
  mutable std::size_t bytes = 0;           ///< Counted against ReadOptions::bytes_max.
};

/// Sets the value of each lookup whose key has one. One key takes the straight way; of many the
/// steps are interleaved, so that they wait for memory (and, with ReadMode::blocking, for the disk)
/// together instead of one after another (after "asynchronous memory access chaining", Kocberber et
/// al., VLDB 2015).
Status look_up(const LookupView& view, std::span<Lookup> lookups);

}  // namespace ouro::engine
