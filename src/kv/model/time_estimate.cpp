#include "kv/model/time_estimate.hpp"

#include <algorithm>

namespace ouro::kv {
namespace {

/// Saturates at 1, because 0 means "no time" to callers.
WallTime shifted(WallTime time, ClockOffset shift) {
  return static_cast<WallTime>(
      std::max<std::int64_t>(1, static_cast<std::int64_t>(time) + shift.count()));
}

}  // namespace

ClockOffset clock_offset(WallTime wall, Instant now) {
  return ClockOffset(static_cast<std::int64_t>(wall)) -
         std::chrono::ceil<ClockOffset>(now.time_since_epoch());
}

TimeSpan TimeSpan::by(Instant now) const {
  const auto since = std::chrono::duration_cast<ClockOffset>(now - at);
  return {shifted(earliest, since), shifted(latest, since), now,
          steady == 0 ? 0 : shifted(steady, since)};
}

bool TimeEstimate::stepped(WallTime wall, Instant now) const {
  return std::chrono::abs(clock_offset(wall, now) - local) > clock_tolerance;
}

TimeSpan TimeEstimate::span(WallTime wall, Instant now) const {
  const ClockOffset none{};
  const ClockOffset current = clock_offset(wall, now);
  ClockOffset low = to_earliest, high = to_latest;
  if (stepped(wall, now)) {
    low = std::min(none, local - current + to_earliest);
    high = std::max(none, local - current + to_latest);
  }
  // Never later than the local clock: a correction backwards takes effect at once.
  const WallTime safe = steady ? shifted(wall, std::min({none, low, *steady - current})) : 0;
  return {shifted(wall, low), shifted(wall, high), now, safe};
}

}  // namespace ouro::kv
