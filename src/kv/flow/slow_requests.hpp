// Which requests took longest?
#pragma once

#include "kv/flow/statistics.hpp"
#include "kv/request.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <deque>
#include <vector>

namespace ouro::kv {

struct SlowRequest {
  WallTime at = 0;  ///< When it was answered.
  Operation operation = Operation::get;
  KeyName name;
  Duration time{};
  Ended ended = Ended::ok;
};

/// Keeps the slowest of each of the last minutes: so there is always something to see, and a bad
/// minute is not pushed out by a worse one. For use on one loop.
class SlowRequests {
 public:
  static constexpr std::size_t per_minute = 32;
  static constexpr std::size_t minutes = 10;

  /// Whether a request that took so long is to be noted; costs one comparison.
  bool wants(Duration time) const { return time > bar_; }
  void note(SlowRequest request);
  /// To be called every minute.
  void next_minute();
  /// The newest minute first, and in it the slowest.
  std::vector<SlowRequest> list() const;

 private:
  std::deque<std::vector<SlowRequest>> minutes_{1};  // the present one first; each a heap
  Duration bar_{};
};

}  // namespace ouro::kv
