// What the parts of the store on one event loop work with.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/flow/governor.hpp"
#include "kv/flow/peer_watch.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/model/cluster_clock.hpp"
#include "kv/replica/homes.hpp"
#include "kv/storage/local_reader.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

namespace ouro::kv {

/// Borrowed; all of it outlives the parts.
struct Collaborators {
  NodeId self{};
  const cluster::Metadata& metadata;
  Loop& loop;
  LocalReader& reader;
  Homes& homes;
  Nursery& nursery;        ///< For what goes on after the client was answered.
  Statistics& statistics;  ///< To be added to wherever something happens.
  ForegroundGovernor& governor;
  PeerWatch& watch;
  HedgeBudget& hedges;
  ClusterClock& clocks;  ///< The clock of `loop`.

  /// By which it is decided what has expired to clients.
  WallTime time() const { return clocks.wall(); }
  /// Whether a request to the node, which may be this one, can be expected to get a response.
  [[nodiscard]] bool responds(NodeId node) const {
    return node == self || (loop.peers().reachable(node) && !watch.mute(node));
  }
};

}  // namespace ouro::kv
