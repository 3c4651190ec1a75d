// When may a value whose time is over be thrown away?
#pragma once

#include "kv/model/object.hpp"
#include "runtime/clock.hpp"

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::kv {

/// What compactions go by: they leave out records of which every value had expired some time ago.
/// That is dropping them at their stamp (rule R18), only later, and costs nothing more. One for a
/// node; for any thread.
class ExpiryHorizon {
 public:
  /// Later than clocks may differ, so that no reader still counts on what is gone.
  static constexpr WallTime delay = 120'000'000;

  /// `now` is the node's TimeSpan::steady. The horizon follows it, also backwards, and is 0 while
  /// there is none. Called on the loop that calls heard_all().
  void advance(WallTime now);
  WallTime time() const { return horizon_.load(); }

  /// This node has all that any member had when time() was `then`. So no first attempt at a write
  /// can come any more for which remains of before would be needed (kv/model/retries.hpp).
  void heard_all(WallTime then) { heard_.store(then); }
  /// The latest such time; 0 until there is one.
  WallTime synced() const { return heard_.load(); }

  /// Have all its values expired, and does nobody need their remains?
  bool passed(std::string_view record) const;
  /// If all values of the record have expired: the record as a read would leave it, with only its
  /// idempotency records, counter floors and residual context. Needs no sync barrier. Nothing if
  /// that saves no space, or if nothing would be left, which passed() covers.
  std::optional<std::string> without_values(std::string_view record) const;
  /// `last`: of last_expiry().
  bool reached(WallTime last) const { return last != 0 && last <= horizon_.load(); }

 private:
  std::atomic<WallTime> horizon_ = 0;
  std::atomic<WallTime> heard_ = 0;
};

}  // namespace ouro::kv
