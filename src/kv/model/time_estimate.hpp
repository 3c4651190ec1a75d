// What a node believes the time to be, given that any wall clock may be wrong.
#pragma once

#include "base/node_id.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace ouro::kv {

/// A wall clock's reading minus this node's monotonic clock. It stays constant while that wall
/// clock runs steadily, whatever happens to this node's own wall clock.
using ClockOffset = std::chrono::microseconds;

/// Clocks that differ by no more than this count as equal; a smaller jump is not a step.
constexpr ClockOffset clock_tolerance = std::chrono::milliseconds(500);
/// A clock error that is shorter than this destroys nothing, even if it affects every node.
constexpr Duration clock_error_max = std::chrono::minutes(2);

ClockOffset clock_offset(WallTime wall, Instant now);

/// The time at one instant. `earliest` and `latest` differ only while the time is uncertain.
struct TimeSpan {
  WallTime earliest = 0;  ///< Dates writes and hides expired values.
  WallTime latest = 0;    ///< Starts a TTL, so that no value expires too soon.
  Instant at{};
  /// The only time by which anything may be dropped or forgotten: a majority of the members has
  /// been at or past it, by the monotonic clock, for clock_error_max. 0: there is none.
  WallTime steady = 0;

  /// The same span at the later instant `now`.
  TimeSpan by(Instant now) const;
};

/// The result of comparing the members' clocks (ClockSurvey). Immutable, and shared by all loops.
struct TimeEstimate {
  Instant at{};
  ClockOffset local{};  ///< This node's wall clock at `at`.
  /// Corrections to the local clock; both are 0 while it agrees with the majority.
  ClockOffset to_earliest{}, to_latest{};
  std::optional<ClockOffset> steady{};  ///< See TimeSpan::steady.
  /// Members whose reply could still change the estimate, and is worth a short wait.
  std::vector<NodeId> awaited{};

  /// Whether the local clock, which reads `wall` at `now`, was stepped after this was computed.
  bool stepped(WallTime wall, Instant now) const;
  /// After a step the span covers both the old time and the new one: a step forward cannot be told
  /// from a suspend, during which the monotonic clock stands still.
  TimeSpan span(WallTime wall, Instant now) const;
};

}  // namespace ouro::kv
