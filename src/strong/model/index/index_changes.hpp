// The index rows, claims and notes that the writes of a transaction imply (rules I1, U1, U3). Pure.
#pragma once

#include "strong/model/index/claims.hpp"

#include <span>
#include <vector>

namespace ouro::strong {

struct IndexedWrites {
  std::span<const Operation> branch{};
  /// Values that a unique index cannot check are marked instead of rejected (rule U5).
  bool restores = false;
};

/// Fills Part::rows. Unless the result is empty Additions, the parts must be discarded. Failures:
/// unique_violation, not_a_document, txn_too_large, and those of RowSchema::check_write(), with the
/// place of the key in the branch.
Outcome<Additions> add_index_changes(const HeldRows& rows, const KeyLayout& layout,
                                     IndexedWrites writes, std::vector<Part>& parts);

/// The same for a part that only deletes keys, which `read` has as exclusive. It removes the writes
/// whose rows do not fit, and returns false if there are any. A single key always fits.
bool delete_index_rows(const ShardRead& read, Part& part);

}  // namespace ouro::strong
