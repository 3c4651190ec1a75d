// Repeats an operation that is more than one request, or that is not a request to a node.
#pragma once

#include <chrono>

namespace ouro::sdk {

struct RetryPolicy {
  unsigned attempts_max = 1;
  std::chrono::milliseconds first_pause{};  ///< Each further pause is twice as long.
};

/// Calls `attempt()` until `is_transient(result)` is false or the attempts are used up, and returns
/// the last result. `pause(time)` waits between attempts; it returns false to give up.
template <class Attempt, class IsTransient, class Pause>
auto retry(RetryPolicy policy, const Attempt& attempt, const IsTransient& is_transient,
           const Pause& pause) {
  std::chrono::milliseconds time = policy.first_pause;
  for (unsigned count = 1;; ++count, time *= 2) {
    auto result = attempt();
    if (!is_transient(result) || count >= policy.attempts_max || !pause(time)) return result;
  }
}

}  // namespace ouro::sdk
