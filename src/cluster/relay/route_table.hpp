// Decides which routes to test and which to use. Pure.
#pragma once

#include "base/node_id.hpp"
#include "cluster/relay/route.hpp"
#include "runtime/clock.hpp"
#include "runtime/region_link.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace ouro::cluster {

/// One loop's routes to the peers whose direct link is down.
///
/// A route is used only after the target itself has answered a probe through it, so a dead node
/// never has one, whatever the relay still believes about it.
///
/// A detour, whose relay is neither in this node's region nor in the target's, is tried only after
/// all other relays, and is given up when one of those works. Targets in other regions get at most
/// half of the probes, so that a cut between regions does not delay the search within this one.
class RouteTable {
 public:
  static constexpr std::size_t probes_max = 32;    ///< In flight.
  static constexpr std::size_t search_fanout = 3;  ///< Relays tried at once for one target.
  static constexpr Duration search_pause_min = std::chrono::milliseconds(200);
  static constexpr Duration search_pause_max = std::chrono::seconds(2);
  static constexpr Duration refresh_interval = std::chrono::seconds(1);
  /// A route counts as lasting after this: longer than a restarted peer takes to be redialed.
  static constexpr Duration lasting_time = std::chrono::seconds(3);

  /// All peers by the state of their direct link. Both lists are sorted.
  struct Links {
    std::vector<NodeId> up;
    std::vector<NodeId> down;
    RemotePeers remote = {};  ///< Those of them that are in other regions.
  };
  enum class Outcome : std::uint8_t {
    answered,
    failed,
    busy,  ///< Rejected for load, which says nothing about the route.
  };

  /// Tables with different `offset`s try relays in different orders, which spreads the load.
  explicit RouteTable(std::size_t offset) : offset_(offset) {}

  /// Returns the routes to probe now. The caller reports each to probed().
  std::vector<Route> update(const Links& links, Instant now);
  void probed(Route route, Outcome outcome, Instant now);
  /// A call from the target arrived through this relay, which makes it the first to try.
  void suggest(Route route, Instant now);

  std::optional<NodeId> relay_for(NodeId target) const;
  /// Sorted by target.
  std::vector<Route> lasting(Instant now) const;

 private:
  struct Target {
    std::optional<NodeId> via;
    Instant routed_since;
    std::optional<NodeId> suggested;
    Instant due;
    Duration pause = search_pause_min;
    std::size_t tried = 0;     // relays, so that each search continues where the last ended
    std::size_t searched = 0;  // of those, since it last had a route
    std::size_t detours_tried = 0;
  };

  static void lose_route(Target& target, Instant now);
  bool is_probing(NodeId target) const;
  bool is_detour(Route route) const;
  std::vector<NodeId> next_relays(NodeId node, const std::vector<NodeId>& up, Instant now);

  std::size_t offset_;
  RemotePeers remote_;
  std::map<NodeId, Target> targets_;  // the peers whose link is down
  std::set<Route> probes_;            // in flight
};

}  // namespace ouro::cluster
