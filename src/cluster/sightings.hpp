// How did each member look to this node, and since when?
#pragma once

#include "cluster/liveness.hpp"
#include "cluster/swim/health.hpp"

#include <cstddef>
#include <deque>
#include <map>

namespace ouro::cluster {

/// From then on a member looked like this.
struct Sighting {
  Instant at;
  swim::State state = swim::State::alive;
  bool degraded = false;  ///< Of one that is alive.
  bool operator==(const Sighting&) const = default;
};

/// What a LivenessView says now, remembered: changes and not samples, so a quiet cluster costs
/// nothing. Nodes may remember the same member differently; that tells where a network was cut.
/// A value for one event loop, gone when the process ends.
class Sightings {
 public:
  /// Of each member; the oldest are forgotten first.
  static constexpr std::size_t changes_max = 64;
  using Past = std::deque<Sighting>;  ///< The oldest first, neighbours differ.

  explicit Sightings(NodeId self = NodeId{}) : self_(self) {}

  /// To be shown every view. Members that are none any more are forgotten; one that nothing was
  /// heard of is not said to be alive.
  void look(const LivenessView& view, Instant now);

  const std::map<NodeId, Past>& members() const { return members_; }
  /// Also of this node itself.
  HealthAge health(NodeId node, Instant now) const;

 private:
  NodeId self_;
  std::map<NodeId, Past> members_;
  std::map<NodeId, HealthTimer> timers_;
};

}  // namespace ouro::cluster
