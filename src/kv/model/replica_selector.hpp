// Chooses the nodes that a read asks, and their order.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/quorum.hpp"
#include "kv/model/node_list.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/read_quorum.hpp"

#include <boost/container/small_vector.hpp>

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace ouro::kv {

/// What a read needs, which decides the nodes that are of use to it. No read uses an unreachable
/// node while it has a choice.
enum class ReadDemand : std::uint8_t {
  /// A quorum for one key. Late requests are hedged, so any reachable node will do.
  key,
  /// A lookup that waits for each node that it asks, such as the majority before a write. It leaves
  /// out mute nodes.
  lookup,
  /// A quorum for each arc of a range. It leaves out stuck nodes, because a page needs the reader's
  /// epoch, and keeps its replicas while they are not slow, because their caches are warm.
  range,
  /// Every holder that is reachable, however late it may be. It leaves out stuck nodes, which would
  /// reject the reader's epoch.
  every_holder,
};

/// What the reader knows of a node, which may be its own.
struct PeerStatus {
  bool reachable = true;
  bool mute = false;    ///< See PeerWatch::mute().
  bool stuck = false;   ///< See PeerWatch::is_stuck().
  bool slow = false;    ///< See PeerWatch::slow_for_pages().
  bool remote = false;  ///< It is in another region.
  bool behind = false;  ///< The reader has hints for it, so its response may be stale.
  Duration latency{};   ///< Expected of a read of one key.
};

/// The replica selection of all reads. Pure; for one request.
class ReplicaSelector {
 public:
  /// Called once for each node until refresh(), so that all decisions agree with each other.
  using StatusOf = std::function<PeerStatus(NodeId)>;

  ReplicaSelector(NodeId self, ReadDemand demand, StatusOf status_of)
      : self_(self), demand_(demand), status_of_(std::move(status_of)) {}

  /// Whether a response can be expected. Always true of this node.
  [[nodiscard]] bool is_available(NodeId node) const;
  /// Whether it is available and not slow: a read that could do without it should still wait.
  [[nodiscard]] bool is_prompt(NodeId node) const;
  [[nodiscard]] bool is_remote(NodeId node) const { return status(node).remote; }
  /// The available ones of `nodes`, in the same order.
  [[nodiscard]] NodeList available(std::span<const NodeId> nodes) const;

  /// All of `list`, best first; the unavailable nodes come last. For a range: this node, then slow
  /// nodes after prompt ones, remote after near, and new ones after those given to keep().
  /// Otherwise: remote after near, then by latency, where small differences do not count and a node
  /// that is behind costs a second round. Of equals this node is first, then the list decides.
  [[nodiscard]] NodeList order(std::span<const NodeId> list) const;
  /// Notes that a range read asks `node`, so that its other arcs need few further nodes.
  void keep(NodeId node);

  /// The available fallback nodes that may have hints for the unavailable replicas in `list`.
  [[nodiscard]] NodeList fallbacks_for(const Placed& placed, std::span<const NodeId> list) const;

  /// The replicas and fallback nodes of a read of one key. Those that are asked at once come first.
  /// Fallback nodes precede unavailable replicas, and the `avoided` nodes are last in their list.
  [[nodiscard]] std::vector<ReadReplica> order_for_key(const Placed& placed,
                                                       const cluster::Quorums& quorums,
                                                       const std::set<NodeId>& avoided = {}) const;

  /// Forgets the statuses. For a read that plans again after it has waited.
  void refresh() { statuses_.clear(); }

 private:
  PeerStatus status(NodeId node) const;

  NodeId self_;
  ReadDemand demand_;
  StatusOf status_of_;
  mutable boost::container::small_vector<std::pair<NodeId, PeerStatus>, 6> statuses_;
  std::vector<NodeId> kept_;  // in the order of keep()
};

/// The nodes that may stand in for members of a key's lists, best first: the next ones on the ring
/// walk that are in no list of the key (a copy and a hint on one disk would be one vote). They
/// stand in for the replicas in `region`, and are all in that region.
std::vector<NodeId> fallbacks_of(const cluster::View& view, ArcId arc, cluster::RegionId region);

}  // namespace ouro::kv
