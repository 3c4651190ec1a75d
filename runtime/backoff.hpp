// Exponential backoff.
#pragma once

#include "runtime/clock.hpp"

#include <algorithm>
#include <utility>

namespace ouro {

/// A sequence of pauses that doubles from `first` up to `longest`.
class Backoff {
 public:
  Backoff(Duration first, Duration longest) : first_(first), longest_(longest), next_(first) {}

  Duration next() { return std::exchange(next_, std::min(2 * next_, longest_)); }
  void reset() { next_ = first_; }

 private:
  Duration first_;
  Duration longest_;
  Duration next_;
};

}  // namespace ouro
