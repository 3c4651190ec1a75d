// What the history checkers have in common: when an operation ran, and how it ended.
#pragma once

#include <cstdint>

namespace ouro::consistency {

enum class Outcome : std::uint8_t {
  applied,   ///< Acknowledged: it took effect between its call and its return.
  rejected,  ///< A definite failure: it never takes effect.
  unknown,   ///< It may take effect at any time after its call, or never.
};

/// Positions in one sequence of all calls and returns. An operation precedes another in real time
/// if it returned before the other was called.
struct Interval {
  std::uint64_t called = 0;
  std::uint64_t returned = 0;  ///< Ignored if the outcome is unknown.
};

}  // namespace ouro::consistency
