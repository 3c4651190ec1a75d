// When a node's scrubs run.
#pragma once

#include "runtime/clock.hpp"

#include <chrono>

namespace ouro::node {

struct ScrubTimes {
  /// From the start of one round to the start of the next. 0: rounds are only started by hand.
  Duration period = std::chrono::hours(7 * 24);
  Duration first_round = std::chrono::hours(1);      ///< In a new directory.
  Duration after_startup = std::chrono::minutes(1);  ///< Before a round starts or continues.
  Duration between_arcs = std::chrono::minutes(1);   ///< Of the replica scrub.
};

}  // namespace ouro::node
