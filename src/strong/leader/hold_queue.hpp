// Waiting for holds, with deadlines.
#pragma once

#include "strong/leader/effects.hpp"
#include "strong/model/holds.hpp"

#include <list>
#include <map>
#include <set>

namespace ouro::strong {

using HoldId = HoldTable::Id;

class HoldQueue {
 public:
  explicit HoldQueue(Effects& effects) : effects_(effects) {}

  bool is_free(const ReadSet& reads) const { return table_.is_free(reads); }
  const HoldTable& table() const { return table_; }

  /// Calls `done` later, with true once the holds are granted or with false at the deadline. In
  /// both cases the caller must release them.
  HoldId acquire(Claims claims, Instant deadline, std::move_only_function<void(bool)> done);
  /// Takes holds that conflict with no others, such as those that an earlier term has logged.
  HoldId restore(Claims claims) { return table_.add(std::move(claims)); }
  /// Ends the holds, or the wait for them without calling `done`.
  void release(HoldId id);
  /// Ends the wait for these holds before its deadline, for a split. Granted holds stay, and so
  /// does a wait without a deadline, which cannot fail.
  void refuse(HoldId id);

  /// Calls `done` later, with true once the exclusive holds that are granted on `rows` now have
  /// ended, or with false at the deadline. It delays no other request.
  void after_writers(const engine::Range& rows, Instant deadline,
                     std::move_only_function<void(bool)> done);

  void tick(Instant now);

 private:
  struct Waiter {
    Instant deadline;
    std::move_only_function<void(bool)> done;
  };
  struct Barrier {
    std::set<HoldId> writers;
    Waiter waiter;
  };

  void notify(HoldId id);
  void end_barriers(Instant now);

  Effects& effects_;
  HoldTable table_;
  std::map<HoldId, Waiter> waiters_;
  std::list<Barrier> barriers_;
};

/// The failure of a request whose wait for holds has timed out.
Failure holds_timed_out();
/// The failure of a request for which acquire() has reported false at `now`. Before the deadline,
/// it was refused, and its caller retries it.
Failure holds_not_granted(Instant now, Instant deadline);

}  // namespace ouro::strong
