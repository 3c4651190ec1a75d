#include "tests/node/keyed_world.hpp"

#include "base/check.hpp"
#include "net/peer/peer_keys.hpp"
#include "runtime/coroutine.hpp"

#include <utility>
#include <vector>

namespace ouro::node {
namespace {

/// The kind of a reply that stands for the error denied.
constexpr std::uint16_t key_denied_kind = 0xfffe;

/// A stranger's key travels as the first line of its request.
class KeyedPeers final : public Peers, private PeerHandler {
 public:
  KeyedPeers(Peers& inner, const std::string& key) : inner_(inner), key_(key) {}

  void send(NodeId peer, PeerLane lane, Message request, Instant deadline, Done done) override {
    inner_.send(peer, lane, std::move(request), deadline, std::move(done));
  }
  Task<Result<Message>> introduce(std::string host, std::uint16_t port, Message request,
                                  Instant deadline) override {
    request.meta.insert(0, key_ + "\n");
    Result<Message> reply =
        co_await inner_.introduce(std::move(host), port, std::move(request), deadline);
    if (reply && reply->kind == key_denied_kind) co_return Error{ErrorCode::denied, reply->meta};
    co_return reply;
  }
  bool reachable(NodeId peer) const override { return inner_.reachable(peer); }
  bool was_lost(NodeId peer) const override { return inner_.was_lost(peer); }
  void serve(PeerHandler& handler) override {
    handler_ = &handler;
    inner_.serve(*this);
  }
  void set_remote(const RemotePeers& peers) override { inner_.set_remote(peers); }
  void set_addresses(std::vector<PeerAddress> peers) override {
    inner_.set_addresses(std::move(peers));
  }
  std::string own_key() const override { return key_; }
  void set_keys(const PeerKeys& keys) override { keys_ = keys; }

 private:
  Task<Message> answer(NodeId from, Message request, Instant deadline) override {
    return from == NodeId{0} ? screen_stranger(std::move(request), deadline)
                             : handler_->answer(from, std::move(request), deadline);
  }
  bool parks(const Message& request) const override { return handler_->parks(request); }
  void turned_away(const PeerIdentity& caller) override { handler_->turned_away(caller); }

  Task<Message> screen_stranger(Message request, Instant deadline) {
    const std::size_t end = request.meta.find('\n');
    check(end != std::string::npos);
    const std::string key = request.meta.substr(0, end);
    request.meta.erase(0, end + 1);
    const Status allowed = net::check_peer_key(keys_, key, NodeId{0});
    if (allowed) co_return co_await handler_->answer_stranger(key, std::move(request), deadline);
    Message refusal{key_denied_kind, allowed.error().message, {}};
    co_return refusal;
  }

  Peers& inner_;
  const std::string& key_;
  PeerHandler* handler_ = nullptr;
  PeerKeys keys_;
};

class KeyedLoop final : public Loop {
 public:
  KeyedLoop(Loop& inner, const std::string& key) : inner_(inner), peers_(inner.peers(), key) {}

  asio::any_io_executor executor() override { return inner_.executor(); }
  Clock& clock() override { return inner_.clock(); }
  Peers& peers() override { return peers_; }
  Random& random() override { return inner_.random(); }
  LoopQueue& queue() override { return inner_.queue(); }
  WorkerRegistry& workers() override { return inner_.workers(); }

 private:
  Loop& inner_;
  KeyedPeers peers_;
};

class KeyedWorld final : public World {
 public:
  KeyedWorld(World& inner, const std::string& key)
      : inner_(inner), control_(inner.control(), key) {}

  FileSystem& files() override { return inner_.files(); }
  std::size_t loop_count() const override { return inner_.loop_count(); }
  Loop& loop(std::size_t index) override { return inner_.loop(index); }
  Loop& control() override { return control_; }
  Task<Status> start_peers(PeerIdentity identity) override { return inner_.start_peers(identity); }
  std::unique_ptr<Lane> make_lane(const std::string& name) override {
    return inner_.make_lane(name);
  }

 private:
  World& inner_;
  KeyedLoop control_;
};

}  // namespace

std::unique_ptr<World> keyed_world(World& world, const std::string& key) {
  return std::make_unique<KeyedWorld>(world, key);
}

}  // namespace ouro::node
