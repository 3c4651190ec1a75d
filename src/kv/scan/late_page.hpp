// The rule for a page of several rounds that runs out of time. Pure.
#pragma once

#include <cstddef>

namespace ouro::kv {

/// Whether a page whose round has failed returns what the earlier rounds found, with its cursor.
/// They must have `examined` something, so that a client that follows the cursor advances. `Code`
/// is the FailureCode of eventual or of strong buckets.
template <class Code>
bool ends_page_early(Code code, std::size_t examined) {
  bool is_late = code == Code::overloaded || code == Code::timeout;
  // A round that begins at the deadline has no time to find a leader.
  if constexpr (requires { Code::no_leader; }) is_late = is_late || code == Code::no_leader;
  return is_late && examined > 0;
}

}  // namespace ouro::kv
