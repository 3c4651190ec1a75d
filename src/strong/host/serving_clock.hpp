// Measures for how long a shard has had a leader with a majority, as one replica sees it. Pure.
#pragma once

#include "base/node_id.hpp"
#include "runtime/clock.hpp"

#include <map>
#include <vector>

namespace ouro::strong {

/// Every replica runs one. A new leader therefore knows how much serving time has passed since the
/// last write, and an idle leader need not log it.
class ServingClock {
 public:
  explicit ServingClock(Instant now) : ticked_(now), written_(now) {}

  /// A packet of the current term has come from the leader, or on a leader from a follower.
  void heard(NodeId from, Instant now) { heard_[from] = now; }
  /// `leader` may be `self`, or 0 for none. Time stands still between ticks that are far apart,
  /// because the process served nothing meanwhile.
  void tick(Instant now, NodeId self, NodeId leader, const std::vector<NodeId>& voters);
  /// The replica takes over rows that were logged at some time before `now`.
  void written(Instant now);

  /// Since this clock was created. It never decreases.
  Duration served(Instant now) const;
  /// served() at the last write.
  Duration served_at_write() const { return served_at_write_; }
  Instant last_write() const { return written_; }

 private:
  std::map<NodeId, Instant> heard_;
  Instant ticked_;
  Instant written_;
  Duration served_{};  // at the last tick
  Duration served_at_write_{};
  bool serving_ = false;
};

}  // namespace ouro::strong
