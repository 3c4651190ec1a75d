// Decides whether the history of one register is linearizable.
//
// The search is that of Wing and Gong (1993) with the memoization of Lowe (2017). Operations with
// an unknown outcome never return, so it also prunes the orders that use more of them than needed.
#pragma once

#include "tests/consistency/history.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::consistency {

/// The value 0 means absent: it is the initial value, and a delete writes it.
struct RegisterOperation {
  enum class Kind : std::uint8_t {
    read,      ///< Returned `value`.
    write,     ///< Stores `value`.
    swap,      ///< Stores `value` if the register has `expected`; if applied, it had.
    mismatch,  ///< A compare-and-set that reported that the register does not have `expected`.
  };

  Kind kind = Kind::read;
  std::uint64_t value = 0;
  std::uint64_t expected = 0;
  Interval interval{};
  Outcome outcome = Outcome::applied;
};

/// Nothing if the history is linearizable; otherwise the operation that no order can explain. A
/// history that needs more than two million search states is also reported.
std::optional<std::string> linearizability_violation(const std::vector<RegisterOperation>& history);

}  // namespace ouro::consistency
