// The usual round trip to each other zone, against which slowness is measured.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/regions.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <string>

namespace ouro::cluster::swim {

/// The zone of each member.
using Zones = std::map<NodeId, std::string>;
/// The region of each member.
using Regions = std::map<NodeId, RegionId>;

/// Keeps, for each zone but this node's own, the lowest median round trip of the last hour to any
/// of its members. That is the cost of the distance, which no member of the zone can avoid.
class ZoneRoundTrips {
 public:
  static constexpr Duration window = std::chrono::hours(1);
  /// No distance explains more, so a zone that was slow from the start still counts as slow.
  static constexpr Duration usual_max = std::chrono::milliseconds(300);

  /// Members that `zones` does not list count as in the zone of `self`.
  void set_zones(Zones zones, NodeId self);
  void add(NodeId member, Duration median, Instant now);
  /// As of the last add() for the member's zone. Zero before it, and within this node's zone.
  Duration usual(NodeId member) const;

 private:
  /// The lowest median of one slice of the window.
  struct Slice {
    Instant begun;
    Duration lowest{};
  };
  static constexpr Duration slice_length = window / 12;

  Zones remote_;                                     // the members of other zones
  std::map<std::string, std::deque<Slice>> slices_;  // by zone, oldest first; none is empty
};

}  // namespace ouro::cluster::swim
