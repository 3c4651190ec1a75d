// Decides from a follower's reports whether it has saved a bucket's last change. Pure code.
#pragma once

#include "runtime/clock.hpp"

#include <utility>

namespace ouro {

/// For a bucket whose writes have stopped.
class FollowerWait {
 public:
  /// No change of the bucket has a stamp above `end`.
  FollowerWait(WallTime end, bool strong) : end_(end), is_decisive_(strong) {}

  /// Takes the bucket's newest restorable time. In an eventual bucket that is the end of a round,
  /// which may have begun before the last write, so it waits for the next round too.
  bool is_over(WallTime latest) {
    if (latest <= end_) return false;
    if (std::exchange(is_decisive_, true)) return true;
    end_ = latest;
    return false;
  }

 private:
  WallTime end_;
  bool is_decisive_;  // a time after `end_` ends the wait
};

}  // namespace ouro
