#include "cluster/relay/relay_world.hpp"

#include "base/check.hpp"
#include "cluster/relay/relay_peers.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"

#include <utility>

namespace ouro::cluster {

class RelayWorld::RelayLoop final : public Loop {
 public:
  explicit RelayLoop(RelayPeers::Parts parts) : direct_(parts.direct), peers_(parts) {}

  asio::any_io_executor executor() override { return direct_.executor(); }
  Clock& clock() override { return direct_.clock(); }
  RelayPeers& peers() override { return peers_; }
  Random& random() override { return direct_.random(); }
  LoopQueue& queue() override { return direct_.queue(); }
  WorkerRegistry& workers() override { return direct_.workers(); }

 private:
  Loop& direct_;
  RelayPeers peers_;
};

RelayWorld::RelayWorld(World& direct) : direct_(direct) {
  for (std::size_t i = 0; i < direct.loop_count(); ++i)
    loops_.push_back(std::make_unique<RelayLoop>(RelayPeers::Parts{direct.loop(i), false}));
  loops_.push_back(std::make_unique<RelayLoop>(RelayPeers::Parts{direct.control(), true}));
}

RelayWorld::~RelayWorld() = default;

Task<void> RelayWorld::start(NodeId self) {
  std::size_t offset = to_integer(self);
  for (const auto& loop : loops_) {
    Task<void> started = on_executor(loop->executor(), loop->peers().start(self, offset++));
    co_await std::move(started);
  }
}

Task<void> RelayWorld::close() {
  for (const auto& loop : loops_) {
    Task<void> closed = on_executor(loop->executor(), loop->peers().close());
    co_await std::move(closed);
  }
}

void RelayWorld::set_regions(const View& view, NodeId self) {
  if (!region_links_.update(view, self)) return;
  control().peers().set_remote(region_links_.remote());
  for (std::size_t i = 0; i < loop_count(); ++i)
    post_to(loop(i).executor(), [&peers = loop(i).peers(), remote = region_links_.remote()] {
      peers.set_remote(remote);
    });
}

std::vector<Route> RelayWorld::lasting_routes() const {
  return loops_.back()->peers().lasting_routes();
}

std::uint64_t RelayWorld::control_requests() const {
  return loops_.back()->peers().requests_received();
}

std::set<NodeId> RelayWorld::relayed_callers() const {
  return loops_.back()->peers().relayed_callers();
}

Loop& RelayWorld::loop(std::size_t index) {
  check(index + 1 < loops_.size());
  return *loops_[index];
}

Loop& RelayWorld::control() { return *loops_.back(); }

Task<Status> RelayWorld::start_peers(PeerIdentity identity) {
  return direct_.start_peers(identity);
}

}  // namespace ouro::cluster
