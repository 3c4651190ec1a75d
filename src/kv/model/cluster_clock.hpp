// The one source of wall time for everything that stores, dates, hides or drops data.
#pragma once

#include "base/published.hpp"
#include "kv/model/time_estimate.hpp"
#include "runtime/clock.hpp"
#include "runtime/peers.hpp"

#include <chrono>
#include <memory>

namespace ouro::kv {

/// A loop's Clock whose wall time is that of the majority of the cluster's members. It applies the
/// node's latest TimeEstimate to the local clock, and so notices a local step at the first reading
/// after it. For use on one loop; borrows its arguments.
class ClusterClock final : public Clock {
 public:
  /// The longest that a request waits for an estimate while the time is in doubt.
  static constexpr Duration confirm_within = std::chrono::milliseconds(500);

  /// `estimates` must hold a value before the first reading.
  ClusterClock(Clock& local, const Peers& peers, const Published<TimeEstimate>& estimates)
      : local_(local), peers_(peers), estimates_(estimates) {}

  Instant now() const override { return local_.now(); }
  WallTime wall() const override { return span().earliest; }
  std::unique_ptr<Timer> make_timer() override { return local_.make_timer(); }

  TimeSpan span() const;

  /// The machine's own clock. Only this is reported to peers, so that their votes are independent.
  WallTime local_wall() const { return local_.wall(); }

  /// True while a better estimate is on its way: after a start, a pause or a local step, or when a
  /// needed member has become reachable. A lasting disagreement only widens the span.
  bool in_doubt() const { return read().in_doubt; }

  /// span() and in_doubt() from one reading of the local clocks.
  struct Reading {
    TimeSpan span;
    bool in_doubt = false;
  };
  Reading read() const;

  /// Waits while in_doubt(), for confirm_within at most, and for no more than half of the time
  /// left until `deadline`.
  Task<void> confirm(Instant deadline);

 private:
  Clock& local_;
  const Peers& peers_;
  const Published<TimeEstimate>& estimates_;
};

}  // namespace ouro::kv
