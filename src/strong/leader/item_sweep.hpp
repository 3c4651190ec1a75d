// One step of a background job that deletes items of a table.
#pragma once

#include "strong/leader/term_context.hpp"

#include <functional>
#include <string>

namespace ouro::strong {

struct ItemSweep {
  /// Key rows, or rows of an index with at most one row per key. An item is deleted only if it
  /// still has its row under the hold.
  engine::Range rows{};
  /// Asked right before the deletions are logged.
  std::function<bool()> is_wanted{};
  ChangeCause cause = ChangeCause::expiry;
};

struct SweptItems {
  bool failed = false;   ///< The step should be repeated after a pause.
  std::string resume{};  ///< The first row of the next step. Empty: the range is finished.
  Duration scan_time{};
};

/// Deletes the first items of the range, with their index rows and with events for watches. Calls
/// `done` later, once the background rate allows the next step.
void sweep_items(TermContext& term, ItemSweep sweep,
                 std::move_only_function<void(SweptItems)> done);

}  // namespace ouro::strong
