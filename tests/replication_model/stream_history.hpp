// The writes of a walk in the model of streams, and the invariants of one replica.
#pragma once

#include "stream_rules.hpp"

namespace ouro::replication_model::streams {

constexpr int writes_max = 10;

/// Calls `visit` with each member of a set.
template <class Visit>
void each(Bits set, const Visit& visit) {
  for (; set != 0; set &= set - 1) visit(std::countr_zero(set));
}

struct History {
  DotsByKey dots_of{};
  std::array<Bits, writes_max> replaced{};  ///< By write.
  Bits puts = 0, dead = 0, expired = 0;
  Bits durable = 0;     ///< Writes that every owner must get.
  Bits vanished = 0;    ///< Writes that no owner had when their boot was closed.
  Bits unverified = 0;  ///< Values that outlived the clock that knew what they replaced.

  /// The writes whose effect a replica claims to have.
  [[nodiscard]] Bits held(const Replica& replica) const {
    Bits dots = 0;
    for (int key = 0; key < keys; ++key) dots |= replica.applied(key) & dots_of[key];
    return dots;
  }

  void check(const Replica& replica, regions::Story& story) const {
    using regions::covers;
    const Bits writes = held(replica) & ~vanished;
    Bits live = 0, superseded = 0;
    for (const Bits values : replica.live) live |= values;
    each(writes & ~unverified, [&](int dot) { superseded |= replaced[dot]; });
    story.require(covers(held(replica), live), "a live value is in no clock");
    story.require(covers(live | dead | expired, writes & puts), "a value is lost");
    story.require((live & superseded) == 0, "a replaced value is live");
  }
};

}  // namespace ouro::replication_model::streams
