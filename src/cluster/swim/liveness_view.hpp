// What the failure detector publishes about the other members.
#pragma once

#include "cluster/swim/types.hpp"

#include <cstdint>
#include <vector>

namespace ouro::cluster {

/// What this node last saw and heard of another member. Observations, not decisions: the metadata
/// log alone says who is a member.
struct MemberLiveness {
  NodeId id{};
  swim::State state = swim::State::alive;
  Instant since;                            ///< When it came to look like this.
  swim::Incarnation incarnation = 0;        ///< 0: nothing was heard of it yet.
  bool slow = false;                        ///< It answers this node slowly.
  swim::Health health = swim::health_good;  ///< What it finds wrong with itself.
  Duration round_trip_last{};               ///< Of this node's probes; 0 before the first answer.
  Duration round_trip_median{};             ///< Of the last five.
  bool remote = false;                      ///< It is in another region.
  Duration distance{};                      ///< If so, the usual round trip to it; 300 ms at most.
  Epoch epoch = 0;                          ///< Of the metadata that it had applied,
  std::uint64_t run = 0;                    ///< the number of its run,
  Instant reported;                         ///< and when that was heard, perhaps from a third node.

  /// It lives, but should not be asked first.
  bool degraded() const { return slow || health != swim::health_good; }
  /// It has not applied `wanted`, and its disk may be unable to store it.
  [[nodiscard]] bool is_stuck_before(Epoch wanted) const {
    return epoch < wanted && (health & (swim::health_disk_full | swim::health_disk_hangs |
                                        swim::health_disk_failed)) != 0;
  }
  bool operator==(const MemberLiveness&) const = default;
};

/// All other members at one moment.
struct LivenessView {
  std::vector<MemberLiveness> members;  ///< Sorted by id, without this node.
  unsigned local_health = 0;            ///< 0 when nothing speaks against this node itself.
  bool superseded = false;              ///< A later run of this node is about; it should stop.
  swim::Health own_health = swim::health_good;  ///< What this node reports of itself.

  /// Null if it is no member.
  const MemberLiveness* find(NodeId node) const;
};

}  // namespace ouro::cluster
