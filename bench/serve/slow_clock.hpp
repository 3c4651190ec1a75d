// The setting that bench/serve shares with the processes whose clocks it slows down.
#pragma once

#include <atomic>
#include <cstdint>

namespace ouro::bench {

/// The environment variable that names the file in which a SlowClock is mapped.
inline constexpr const char* slow_clock_variable = "SLOW_CLOCK_FILE";

/// Under callgrind a node runs some fifty times slower. With its clocks slowed likewise it keeps
/// its timeouts, and periodic work has its usual small share of the instructions. Set once.
struct SlowClock {
  std::int64_t real_origin = 0, monotonic_origin = 0;  ///< In nanoseconds: when the slowing began.
  std::atomic<std::int64_t> factor = 0;                ///< 0: not yet.
};

}  // namespace ouro::bench
