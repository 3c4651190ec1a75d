// The rule for a page of several rounds that runs out of time. Pure.
#pragma once

#include "strong/request.hpp"

#include <cstddef>

namespace ouro::strong {

/// Whether a page whose round has failed returns what the earlier rounds found, with its cursor.
/// They must have `examined` something, so that a client that follows the cursor advances.
inline bool ends_page_early(const Failure& failure, std::size_t examined) {
  // A round that begins at the deadline has no time to find a leader.
  const bool is_late = failure.code == FailureCode::overloaded ||
                       failure.code == FailureCode::timeout ||
                       failure.code == FailureCode::no_leader;
  return is_late && examined > 0;
}

}  // namespace ouro::strong
