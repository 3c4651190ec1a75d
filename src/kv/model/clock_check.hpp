// What time is it, if this node's wall clock may be wrong?
#pragma once

#include "base/node_id.hpp"
#include "kv/model/stamp.hpp"
#include "runtime/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <vector>

namespace ouro::kv {

/// What time it may be. Both are the same unless clocks contradict each other and nobody can know
/// which half of them is right.
struct TimeSpan {
  WallTime earliest = 0, latest = 0;
  Instant at{};  ///< When it was so.

  static WallTime microseconds(Duration time) {
    return static_cast<WallTime>(
        std::chrono::duration_cast<std::chrono::microseconds>(time).count());
  }
  /// What time it may be by now.
  TimeSpan by(Instant now) const {
    const WallTime since = microseconds(now - at);
    return {earliest + since, latest + since, now};
  }
};

/// Compares this node's clock with what other replicas say of theirs, and goes by the one in the
/// middle where this one is far from it: else its writes would win against everybody where the last
/// writer wins, or values end too late or at once. Milliseconds on the way do not matter here. For
/// use on one loop; borrows the clock.
class ClockCheck {
 public:
  explicit ClockCheck(const Clock& clock) : clock_(clock) {}

  /// `node` answered just now that its clock is at `theirs`. What is older than a minute then
  /// counts no more; where nobody answers it is better than nothing.
  void heard(NodeId node, WallTime theirs) {
    if (heard_none()) others_.clear();
    const WallTime run = running();
    std::erase_if(others_, [run](const auto& other) { return run - other.second.at > minute; });
    others_[node] = {theirs - run, run};
    own_start_ = clock_.wall() - run;
  }

  /// Nobody has told yet, so nothing is known of this clock. Nor is it once the clock was set, or
  /// the machine slept: the monotonic clock stood still then, and does not show how others went on.
  bool heard_none() const { return others_.empty() || far(clock_.wall() - running(), own_start_); }

  TimeSpan span() const { return span_at(clock_.wall()); }

  /// By which it is decided what is dropped because its time is over: the earliest of all possible
  /// times, and never later than this node's clock, for nothing may be dropped that has time left.
  WallTime time_to_drop() const {
    const WallTime here = clock_.wall();
    return std::min(here, span_at(here).earliest);
  }

  /// This clock is not believed, or not known to be right. It, or the others, may have been set
  /// since they were heard.
  bool in_doubt() const {
    const WallTime here = clock_.wall();
    const TimeSpan span = span_at(here);
    return heard_none() || span.earliest != here || span.latest != here;
  }

 private:
  static constexpr WallTime minute = 60'000'000;

  struct Other {
    WallTime start = 0;  // what its clock showed when this node's monotonic one began
    WallTime at = 0;     // by the monotonic clock: when it was heard
  };

  /// How long the monotonic clock has run: it shows how others' clocks went on, whatever becomes of
  /// this node's wall clock.
  WallTime running() const { return TimeSpan::microseconds(clock_.now().time_since_epoch()); }

  static bool far(WallTime a, WallTime b) {  // both may be before 1970
    return std::min(a - b, b - a) > HybridClock::max_ahead;
  }

  TimeSpan span_at(WallTime here) const {
    const Instant now = clock_.now();
    if (heard_none()) return {here, here, now};
    const WallTime run = running();
    const std::size_t clocks = others_.size() + 1;
    const auto far_off = std::ranges::count_if(
        others_, [&](const auto& other) { return far(other.second.start + run, here); });
    if (2 * static_cast<std::size_t>(far_off) < clocks) return {here, here, now};
    std::vector<WallTime> all{here};
    for (const auto& [node, other] : others_) all.push_back(other.start + run);
    std::ranges::sort(all);
    const auto believed = [&](WallTime middle) { return far(middle, here) ? middle : here; };
    return {believed(all[(clocks - 1) / 2]), believed(all[clocks / 2]), now};
  }

  const Clock& clock_;
  std::map<NodeId, Other> others_;
  WallTime own_start_ = 0;  // as Other::start, of this node, when somebody was last heard
};

}  // namespace ouro::kv
