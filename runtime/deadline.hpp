// Who waits for a lane, and for how long?
#pragma once

#include "runtime/clock.hpp"

#include <atomic>
#include <cstddef>
#include <memory>

namespace ouro {

/// Until when somebody waits for an answer; for ever where there is no clock.
struct Deadline {
  Clock* clock = nullptr;  ///< Of the loop that waits. Its now() is asked on any thread.
  Instant at{};

  bool expired() const;
};

/// Bounds what waits for a lane. Safe to use from every thread.
class Line {
 public:
  static constexpr std::size_t places = 1024;

  /// Taken until it is destroyed: by the work, not by who waits for it, who may be gone sooner. May
  /// outlive the line. Null if there is none left.
  std::shared_ptr<void> take_place();

 private:
  std::shared_ptr<std::atomic<std::size_t>> taken_ = std::make_shared<std::atomic<std::size_t>>(0);
};

}  // namespace ouro
