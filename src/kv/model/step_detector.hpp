// Tells whether the cluster's time has jumped and the new time has not lasted yet.
#pragma once

#include "kv/model/time_estimate.hpp"

#include <chrono>
#include <optional>

namespace ouro::kv {

/// Tracks the settled offset of the cluster's time: the first one, and then each that has lasted
/// for clock_error_max. Unlike TimeSpan::steady, it is known as soon as a node has started. Pure.
class StepDetector {
 public:
  /// Whether two offsets differ by more than estimates of the same time do.
  static bool is_step(ClockOffset from, ClockOffset to) {
    return std::chrono::abs(to - from) > 4 * clock_tolerance;
  }

  /// Records the current offset, about once a second, and returns the settled one.
  ClockOffset observe(ClockOffset offset, Instant now) {
    if (is_step(latest_, offset)) since_ = now;
    latest_ = offset;
    if (!settled_ || !is_step(*settled_, offset) || now - since_ >= clock_error_max)
      settled_ = offset;
    return *settled_;
  }

 private:
  std::optional<ClockOffset> settled_;
  ClockOffset latest_{};
  Instant since_{};  // of the latest step
};

}  // namespace ouro::kv
