// A world whose loops route around broken links.
#pragma once

#include "cluster/relay/region_links.hpp"
#include "cluster/relay/route.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster {

/// Decorates a world, which outlives it, so that the peers of every loop are RelayPeers.
class RelayWorld final : public World {
 public:
  explicit RelayWorld(World& direct);
  ~RelayWorld() override;
  RelayWorld(const RelayWorld&) = delete;
  RelayWorld& operator=(const RelayWorld&) = delete;

  /// Starts to look for routes. Once, on any loop, before the first Peers::serve().
  Task<void> start(NodeId self);
  /// On any loop.
  Task<void> close();

  /// Informs every loop which peers are in other regions. On the control loop, before the
  /// addresses of new members are set, so that their connections begin with compression.
  void set_regions(const View& view, NodeId self);
  RegionLinks& region_links() { return region_links_; }
  /// The control loop's routes around links that stay broken, sorted by target. Any thread.
  std::vector<Route> lasting_routes() const;
  /// How many requests of members the control loop has received. On that loop.
  std::uint64_t control_requests() const;
  /// See RelayPeers::relayed_callers(). Of the control loop, and on it.
  std::set<NodeId> relayed_callers() const;
  /// For code that checks addresses. It must not call serve() or set_addresses() there.
  World& direct() { return direct_; }

  FileSystem& files() override { return direct_.files(); }
  std::size_t loop_count() const override { return direct_.loop_count(); }
  Loop& loop(std::size_t index) override;
  Loop& control() override;
  Task<Status> start_peers(PeerIdentity identity) override;
  std::unique_ptr<Lane> make_lane(const std::string& name) override {
    return direct_.make_lane(name);
  }

 private:
  class RelayLoop;

  World& direct_;
  RegionLinks region_links_;
  std::vector<std::unique_ptr<RelayLoop>> loops_;  // the data loops, then the control loop
};

}  // namespace ouro::cluster
