// Which arcs may other owners know more of than this node?
#pragma once

#include "base/node_id.hpp"
#include "base/published.hpp"
#include "cluster/state/arc_bitmap.hpp"
#include "cluster/state/regions.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/replica/ledger.hpp"
#include "runtime/clock.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <span>
#include <vector>

namespace ouro::kv {

/// What keeps another node from having all that this one has.
struct Lacking {
  bool away = false;          ///< It cannot be reached.
  std::uint64_t writes = 0;   ///< That it lacked when it was last compared.
  std::size_t unknown = 0;    ///< Arcs that were not compared since, or not handed over yet.
  cluster::ArcBitmap arcs{};  ///< Those that `writes` and `unknown` are about.
  bool operator==(const Lacking&) const = default;
};

/// A node that was away, for a crash, a pause or a broken road, lacks what the others took
/// meanwhile until hints and exchanges have brought it. A write without a context replaces what its
/// coordinator holds: over an outdated copy it would replace too little and leave siblings, or a
/// delete would leave the newer value. So whoever coordinates looks first whether the arc is
/// behind.
///
/// Told by anti-entropy on the arcs' home loop; asked on any thread.
class Lag {
 public:
  /// Regularly, before `peer` is compared with. If nothing was heard of it for some seconds it may
  /// have taken anything in the arcs that it shares with this node.
  void look(NodeId peer, std::span<const ArcId> shared, Instant now);
  /// The clocks of an arc were compared; `here` is what this node lacks of it.
  void compared(NodeId peer, ArcId arc, const Missing& here, Instant now);
  /// The ring has changed: `shared` is what this node has in common with each peer now.
  void keep(const std::map<NodeId, std::vector<ArcId>>& shared);
  /// Makes what it was told visible to others.
  void publish();

  /// May somebody who can be reached have taken writes of the arc, while this node was away, that
  /// are not here yet?
  bool behind(ArcId arc, const std::function<bool(NodeId)>& reachable) const;
  /// Whether behind() is true of any arc.
  bool any_behind(const std::function<bool(NodeId)>& reachable) const;

 private:
  using Peers = std::map<ArcId, std::vector<NodeId>>;

  std::map<NodeId, Instant> heard_;
  // Since contact was lost: the arcs, and when each was compared first after that.
  std::map<NodeId, std::map<ArcId, Instant>> open_;
  bool changed_ = false;
  std::atomic<bool> any_{false};
  Published<Peers> published_;
};

/// What anti-entropy knows about the owners in other regions.
class RemoteOwners {
 public:
  virtual ~RemoteOwners() = default;
  /// See Homes::region_covers(). On the arc's home loop.
  virtual bool region_covers(ArcId arc, cluster::RegionId region, const DotSet& dots) const = 0;
  /// Those with which each arc has not caught up since the node started. On any thread.
  virtual const Lag& remote_startup_lag() const = 0;
};

}  // namespace ouro::kv
