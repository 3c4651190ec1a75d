// Waiting for a user's rate limit, in commands that send many requests. Their own earlier requests
// use up the limit, so starting them again would not help.
#pragma once

#include "base/text.hpp"
#include "client/client.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>
#include <chrono>
#include <functional>

namespace ouro::client {

/// How long one request may wait.
constexpr std::chrono::minutes rate_limit_wait_max{10};

inline bool is_rate_limited(const Result<Answer>& answer) {
  return answer && answer->code == "rate_limited";
}

/// Repeats `send` after each Retry-After of a rate limit. Returns the 429 if the wait would exceed
/// rate_limit_wait_max, or once `cancelled` returns true.
inline Result<Answer> send_within_rate_limit(const std::function<Result<Answer>()>& send,
                                             const std::function<bool()>& cancelled = {}) {
  const auto deadline = std::chrono::steady_clock::now() + rate_limit_wait_max;
  while (true) {
    Result<Answer> answer = send();
    if (!is_rate_limited(answer)) return answer;
    const std::chrono::seconds wait(
        std::max(1U, parse_integer<unsigned>(answer->field("Retry-After")).value_or(0)));
    if (!sdk::back_off(1, deadline, wait, cancelled)) return answer;
  }
}

}  // namespace ouro::client
