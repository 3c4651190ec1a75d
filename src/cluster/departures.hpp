// May the nodes that the running change removes go yet?
//
// A node keeps writes for others that are away (hints), and some were votes: gone with it, an
// acknowledged write could be gone. So it hands them on first.
#pragma once

#include "cluster/sightings.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/state.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace ouro::cluster {

/// Newcomers have all their data and only the old owners' is still to go.
bool is_ending(const Change& change);
/// Who is about to lose its place in the ring, ascending; nobody before the change is ending:
/// newcomers may die before they have taken anything over, and then it is turned round. At the end
/// of one that was turned round: the newcomers, who wait to be let in again.
std::vector<NodeId> leaving_now(const State& state);
/// On how few nodes a write may be that was acknowledged before the change: by a quorum in
/// `region`, or by one over several regions if none is given.
std::size_t fewest_holders(const State& state, const ArcLists& lists,
                           std::optional<RegionId> region = RegionId{});
/// Whether the `silent` nodes and the lost ones are, in every arc, too few to have had a write for
/// themselves.
bool may_leave_silently(const State& state, const ArcLists& lists,
                        const std::vector<NodeId>& silent);

/// Asks them, for the leader. For use on the control loop; borrows its parts.
class Departures {
 public:
  struct Parts {
    const Sightings& sightings;
    Loop& loop;
    std::function<void()> heard;  ///< One of them has nothing left.
  };
  explicit Departures(Parts parts);

  /// Whether all of them have handed on what they kept. Nobody waits for the lost, nor for those
  /// that are dead, sick or cannot write if they are too few to have had a write for themselves.
  /// Asks whoever has not said so.
  bool are_settled(const State& state, const ArcLists& lists);
  Task<void> close();

 private:
  bool is_down(NodeId node, Duration grace) const;
  Task<void> ask(NodeId node, Epoch epoch);

  Parts parts_;
  std::map<NodeId, Epoch> settled_;  // as of which epoch each has nothing left
  std::set<NodeId> stuck_;           // who said that their disks take no writes
  std::set<NodeId> asked_;           // whose answer is under way
  Nursery nursery_;                  // last: what runs in it refers to all of the above
};

}  // namespace ouro::cluster
