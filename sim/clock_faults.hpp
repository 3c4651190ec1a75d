// Steps the wall clocks of simulated machines and sets them right again, by a seeded script.
#pragma once

#include "base/random.hpp"
#include "sim/clock.hpp"
#include "sim/scheduler.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ouro::sim {

/// One error at a time, of two seconds to ten years in either direction: on a minority of the
/// clocks for up to four minutes, or on one, some or all of them for less than two. Acts from its
/// construction until heal(). Borrows its arguments.
class ClockFaults {
 public:
  /// `clocks` must not be empty.
  ClockFaults(Scheduler& scheduler, std::vector<WallClock*> clocks, std::uint64_t seed);
  ~ClockFaults();
  ClockFaults(const ClockFaults&) = delete;
  ClockFaults& operator=(const ClockFaults&) = delete;

  /// Stops, and sets all clocks right.
  void heal();

  /// What was done, a line each: virtual time in ms, clocks (counted from 1) and their steps.
  const std::vector<std::string>& log() const { return log_; }

 private:
  Duration draw(Duration least, Duration most);
  Duration draw_step();
  void after(Duration time, void (ClockFaults::*action)());
  void begin_error();
  void end_error();
  void set_right();
  void note(const std::string& what);

  Scheduler& scheduler_;
  std::vector<WallClock*> clocks_;
  SeededRandom random_;
  Life life_;
  std::vector<std::pair<WallClock*, Duration>> steps_;  // of the present error
  std::vector<std::string> log_;
};

}  // namespace ouro::sim
