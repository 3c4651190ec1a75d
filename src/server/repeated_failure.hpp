// Tells a failure that keeps recurring from one that has passed.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace ouro::server {

/// Thread-safe.
class RepeatedFailure {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// A series of failures counts once it has this many, and its last is this long after its first.
  static constexpr unsigned count_min = 3;
  static constexpr std::chrono::seconds span_min{5};

  /// A series ends when there was no failure for `quiet`.
  explicit RepeatedFailure(std::chrono::seconds quiet) : quiet_(quiet) {}

  void note(std::string why, Time now) {
    const std::lock_guard lock(mutex_);
    if (count_ == 0 || now - last_ >= quiet_) {
      count_ = 0;
      first_ = now;
    }
    if (count_ < count_min) ++count_;
    last_ = now;
    why_ = std::move(why);
  }

  /// Ends the series.
  void clear() {
    const std::lock_guard lock(mutex_);
    count_ = 0;
  }

  /// The reason of the last failure, while a series counts and has not ended.
  std::optional<std::string> lasting(Time now) const {
    const std::lock_guard lock(mutex_);
    if (count_ < count_min || last_ - first_ < span_min || now - last_ >= quiet_)
      return std::nullopt;
    return why_;
  }

 private:
  const std::chrono::seconds quiet_;
  mutable std::mutex mutex_;
  unsigned count_ = 0;
  Time first_, last_;
  std::string why_;
};

}  // namespace ouro::server
