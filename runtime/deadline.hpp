// A point in time together with the clock that measures it.
#pragma once

#include "runtime/clock.hpp"

namespace ouro {

/// When a caller stops waiting. Without a clock it never expires.
struct Deadline {
  Clock* clock = nullptr;  ///< Of the loop that waits. Its now() is called on any thread.
  Instant at{};

  bool expired() const;
};

}  // namespace ouro
