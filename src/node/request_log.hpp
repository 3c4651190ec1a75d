// Which answers go to the log?
#pragma once

#include "kv/flow/slow_requests.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstdint>

namespace ouro::node {

/// Writes a line for what went badly or took long: a few a second, however bad it is, with a count
/// of those between. For one event loop.
class RequestLog {
 public:
  static constexpr Duration interval = std::chrono::milliseconds(100);

  void note(const kv::SlowRequest& request, Instant now);

 private:
  Instant next_{};
  std::uint64_t left_out_ = 0;
};

}  // namespace ouro::node
