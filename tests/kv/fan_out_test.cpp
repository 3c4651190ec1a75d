#include "cluster/fan_out.hpp"

#include "cluster/cluster_wire.hpp"
#include "sim/clock.hpp"
#include "sim/run.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/timer_loop.hpp"

#include <stop_token>
#include <vector>

namespace ouro::cluster::fan_out_test {
namespace {

using namespace std::chrono_literals;
using Nodes = std::vector<NodeId>;

constexpr NodeId self{1}, second{2}, third{3};

/// Each peer responds at once, with ten times the epoch of the request.
struct EchoPeers final : Peers {
  void send(NodeId peer, PeerLane, Message request, Instant, Done done) override {
    called.push_back(peer);
    const Epoch epoch = decode<ReachRequest>(request)->epoch;
    timer->call_soon([epoch, reply = std::make_shared<Done>(std::move(done))] {
      (*reply)(encode_reply<ReachRequest>(ReachedEpoch{10 * epoch}));
    });
  }
  Task<Result<Message>> introduce(std::string, std::uint16_t, Message, Instant) override {
    check_failed(__FILE__, __LINE__);
  }
  bool reachable(NodeId) const override { return true; }
  bool was_lost(NodeId) const override { return false; }
  void serve(PeerHandler&) override {}
  void set_addresses(std::vector<PeerAddress>) override {}

  std::unique_ptr<Timer> timer;
  Nodes called;
};

Task<Result<ReachedEpoch>> reply_after(Clock& clock, Duration time, Result<ReachedEpoch> reply) {
  co_await sleep_until(clock, clock.now() + time);
  co_return reply;
}

/// A round with a deadline of 10 s.
struct Round {
  Round() { peers.timer = clock.make_timer(); }
  ~Round() { CHECK(sim::run(scheduler, sim::outside, nursery.close(), 1h)); }

  void start(NodeId node, Duration time, Result<ReachedEpoch> reply = ReachedEpoch()) {
    fan_out.start(node, reply_after(clock, time, std::move(reply)));
  }
  /// Returns the whole seconds since the round began.
  auto wait(const WaitPolicy& policy = {}) {
    REQUIRE(sim::run(scheduler, sim::outside, fan_out.wait(policy), 1h));
    return (clock.now() - began) / 1s;
  }
  Nodes responded() const {
    Nodes nodes;
    for (const auto& response : fan_out.responses()) nodes.push_back(response.node);
    return nodes;
  }

  sim::Scheduler scheduler{1};
  sim::SimClock clock{scheduler, sim::outside};
  EchoPeers peers;
  TimerLoop loop{scheduler.executor(sim::outside), clock, &peers};
  Nursery nursery{loop.executor(), clock};
  Instant began = clock.now();
  FanOut<ReachedEpoch> fan_out{loop, nursery, self, began + 10s};
};

TEST_CASE("a fan-out serves its own node by the handler, and the others by the network") {
  Round round;
  const auto handler = [&round](ReachRequest request, Instant) {
    return reply_after(round.clock, 1s, ReachedEpoch{request.epoch + 1});
  };
  round.fan_out.send(self, PeerLane::control, ReachRequest{4}, handler);
  round.fan_out.send(second, PeerLane::control, ReachRequest{5}, handler);
  CHECK(round.wait() == 1);
  CHECK(round.peers.called == Nodes{second});
  REQUIRE(round.responded() == Nodes{second, self});
  CHECK(round.fan_out.responses()[0].reply->epoch == 50);
  CHECK(round.fan_out.responses()[0].request == 1);
  CHECK(round.fan_out.responses()[1].reply->epoch == 5);
}

TEST_CASE("a fan-out ends when the caller's condition holds, and can wait again") {
  Round round;
  round.start(self, 1s);
  round.start(second, 8s);
  round.start(third, 2s);
  CHECK(round.wait({.done = [&] { return round.responded().size() == 2; }}) == 2);
  CHECK(round.wait({.until = round.began + 5s}) == 5);
  CHECK(round.responded() == Nodes{self, third});
  CHECK(round.wait() == 8);
  CHECK(round.fan_out.pending().empty());
}

TEST_CASE("a fan-out reports errors, and a timeout for each node that misses its deadline") {
  Round round;
  round.start(self, 1min);
  round.start(second, 1s, Error{ErrorCode::stale_epoch, "stale"});
  CHECK(round.wait() == 10);
  CHECK(round.fan_out.has_error(ErrorCode::stale_epoch));
  CHECK_FALSE(round.fan_out.has_error(ErrorCode::timeout));
  const auto responses = round.fan_out.finish();
  REQUIRE(responses.size() == 2);
  CHECK(responses[1].node == self);
  CHECK(responses[1].reply.error().code == ErrorCode::timeout);
}

TEST_CASE("a fan-out hedges a late request once, and takes whichever response comes first") {
  for (const auto first : {3s, 9s}) {
    Round round;
    Nodes hedged;
    WaitPolicy policy;
    policy.done = [&] { return !round.responded().empty(); };
    policy.hedge_delay = 2s;
    policy.hedge = [&](NodeId late, std::size_t) {
      hedged.push_back(late);
      if (late == second) round.start(third, 5s);
    };
    round.start(second, first);
    CHECK(round.wait(policy) == (first == 3s ? 3 : 7));
    CHECK(round.responded() == Nodes{first == 3s ? second : third});
    CHECK(hedged == (first == 3s ? Nodes{second} : Nodes{second, third}));
  }
}

TEST_CASE("a fan-out's condition can replace a node that has failed") {
  Round round;
  round.start(second, 1s, Error{ErrorCode::busy, "busy"});
  const auto fail_over = [&] {
    if (!round.fan_out.has_error(ErrorCode::busy)) return false;
    round.fan_out.take();
    round.start(third, 1s);
    return false;
  };
  CHECK(round.wait({.done = fail_over}) == 2);
  CHECK(round.responded() == Nodes{third});
}

TEST_CASE("a fan-out does not delay a shutdown") {
  Round round;
  std::stop_source shutdown;
  round.start(second, 5s);
  shutdown.request_stop();
  CHECK(round.wait({.stop = shutdown.get_token()}) == 0);
  CHECK(round.fan_out.finish().size() == 1);

  REQUIRE(sim::run(round.scheduler, sim::outside, round.nursery.close(), 1h));
  round.start(third, 1s);
  CHECK(round.wait() == 5);
  CHECK(round.fan_out.has_error(ErrorCode::closed));
}

}  // namespace
}  // namespace ouro::cluster::fan_out_test
