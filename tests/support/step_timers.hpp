// Timers that make stepped work pause, or end, wherever it can.
#pragma once

#include "runtime/steps.hpp"

#include <memory>

namespace ouro {

/// Stands still until a test sets `time`. It has no timers.
struct HandClock final : Clock {
  Instant now() const override { return time; }
  WallTime wall() const override { return 0; }
  std::unique_ptr<Timer> make_timer() override { return nullptr; }

  Instant time{};
};

inline const HandClock stopped_clock;
inline const StepTimer always_pausing{&stopped_clock, Instant::min(), Instant::max()};
inline const StepTimer always_late{&stopped_clock, Instant::min(), Instant::min()};

}  // namespace ouro
