#include "strong/model/shard_clock.hpp"

#include "kv/model/time_estimate.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::strong {
namespace {

/// The members' clocks may differ by so much without any of them counting as wrong.
constexpr std::int64_t wall_tolerance_ms = 1000;

std::int64_t whole_ms(Duration time) {
  return std::chrono::floor<std::chrono::milliseconds>(time).count();
}

std::int64_t wall_ms(WallTime time) { return static_cast<std::int64_t>(time / 1000); }

}  // namespace

void ShardClock::start(const StateRow& stored, const TermFacts& facts, Instant now) {
  serving_base_ = stored.time;
  anchor_ = stored.anchor;
  const auto reached = static_cast<std::int64_t>(stored.time + stored.anchor.downtime);
  const std::int64_t origin =
      whole_ms(now.time_since_epoch()) - whole_ms(facts.since_write) - reached;
  if (facts.boot != 0 && facts.boot == stored.anchor.boot) {
    anchor_.boot_origin = std::min(anchor_.boot_origin, origin);
  } else {
    anchor_.boot_origin = origin;
    anchor_.unsettled = anchored();
  }
  anchor_.boot = facts.boot;
}

void ShardClock::inherit(const StateRow& parent, const TermFacts& facts, Instant now,
                         Duration served) {
  *this = {};
  served_before_ = served;
  start(parent, {.boot = facts.boot}, now);
}

bool ShardClock::observe(Instant now, Duration served, WallReading wall) {
  const std::int64_t monotonic = whole_ms(now.time_since_epoch());
  if (!anchored())
    anchor_.boot_origin = monotonic - static_cast<std::int64_t>(serving_time(served));
  if (anchor_.unsettled && wall.steady != 0) {
    const std::int64_t reached = wall_ms(wall.steady) - anchor_.wall_origin;
    anchor_.boot_origin = std::min(anchor_.boot_origin, monotonic - reached);
    anchor_.unsettled = wall_ms(wall.latest) - wall_ms(wall.steady) > wall_tolerance_ms;
  }
  const std::int64_t origin =
      wall_ms(wall.latest) - static_cast<std::int64_t>(key_time(now, served));
  lead_ = 0;
  if (!anchor_.unsettled) return follow_wall(now, std::max<std::int64_t>(origin, 1));
  if (origin > anchor_.wall_origin) lead_ = static_cast<ShardTime>(origin - anchor_.wall_origin);
  return false;
}

// An origin that is too early would expire keys too soon after the next outage. It therefore moves
// back only after the wall clock has been behind for longer than a clock error may last.
bool ShardClock::follow_wall(Instant now, std::int64_t origin) {
  const bool behind = origin < anchor_.wall_origin - wall_tolerance_ms;
  if (!behind) behind_since_.reset();
  if (behind && !behind_since_) behind_since_ = now;
  const bool moves = behind ? now - *behind_since_ > kv::clock_error_max
                            : !anchored() || origin > anchor_.wall_origin + wall_tolerance_ms;
  if (moves) anchor_.wall_origin = origin;
  return moves;
}

ShardTime ShardClock::doubt() const { return lead_ > wall_tolerance_ms ? lead_ : 0; }

ShardTime ShardClock::serving_time(Duration served) const {
  return serving_base_ + static_cast<ShardTime>(whole_ms(served - served_before_));
}

ShardTime ShardClock::key_time(Instant now, Duration served) const {
  const ShardTime serving = serving_time(served);
  if (!anchored()) return serving;
  return std::max(serving,
                  static_cast<ShardTime>(whole_ms(now.time_since_epoch()) - anchor_.boot_origin));
}

void ShardClock::stamp(StateRow& state, Instant now, Duration served) const {
  state.time = serving_time(served);
  if (!anchored()) return;
  state.anchor = anchor_;
  state.anchor.downtime = key_time(now, served) - state.time;
}

}  // namespace ouro::strong
