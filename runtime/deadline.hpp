// A point in time together with the clock that measures it.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"

namespace ouro {

/// When a caller stops waiting. Without a clock it never expires.
struct Deadline {
  Clock* clock = nullptr;  ///< Of the loop that waits. Its now() is called on any thread.
  Instant at{};

  bool expired() const;
};

inline Error disk_too_late() {
  return {ErrorCode::timeout, "timed out waiting for the disk: try again later"};
}
inline Error disk_overloaded() {
  return {ErrorCode::busy, "too many requests are waiting for this node's disk: try again later"};
}

}  // namespace ouro
