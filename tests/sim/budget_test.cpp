// The simulated transport has the budgets of the real one.
#include "runtime/peer_budget.hpp"
#include "sim/machine.hpp"
#include "sim/run.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::sim::budget_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId caller_id{1}, server_id{2};

/// Answers "echo" at once and everything else after five seconds. "park" parks.
class Slow final : public PeerHandler {
 public:
  Task<Message> answer(NodeId, Message request, Instant) override {
    if (request.meta != "echo") co_await sleep_until(*clock, clock->now() + 5s);
    co_return request;
  }
  bool parks(const Message& request) const override { return request.meta == "park"; }

  Clock* clock = nullptr;
};

struct Stage {
  explicit Stage(std::size_t calls_max) : network(scheduler, 1, options(calls_max)) {
    for (const auto& [machine, id] : {std::pair(&caller, caller_id), {&server, server_id}}) {
      SimWorld& world = machine->boot();
      world.start_now({7, id, 1});
      world.loop(0).peers().set_addresses({{caller_id, "m1", 7170}, {server_id, "m2", 7170}});
    }
    handler.clock = &server.world().loop(0).clock();
    server.world().loop(0).peers().serve(handler);
    scheduler.run_for(2s);
  }
  Stage(const Stage&) = delete;
  Stage& operator=(const Stage&) = delete;
  ~Stage() {
    caller.kill();
    server.kill();
  }

  static NetworkOptions options(std::size_t calls_max) {
    NetworkOptions options;
    options.calls_max = calls_max;
    options.quality.slow_permille = 0;
    return options;
  }
  auto call(const char* meta, bool parks, PeerLane lane = PeerLane::foreground) {
    Loop& loop = caller.world().loop(0);
    return start(
        scheduler, caller.world().life(),
        loop.peers().call(server_id, lane, {7, meta, {}, parks}, loop.clock().now() + 20s));
  }
  void fill(const char* meta, bool parks, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) call(meta, parks);
    scheduler.run_for(100ms);
  }
  /// After a second: the reply, the name of the error, or "waiting".
  std::string ask(const char* meta, bool parks = false, PeerLane lane = PeerLane::foreground) {
    const auto answer = call(meta, parks, lane);
    scheduler.run_for(1s);
    if (!*answer) return "waiting";
    return **answer ? (**answer)->meta : std::string(name((**answer).error().code));
  }

  Scheduler scheduler{1};
  Network network;
  Slow handler;
  Machine caller{scheduler, network, caller_id, 1}, server{scheduler, network, server_id, 1};
};

TEST_CASE("a connection that is full of working requests is read again when one ends") {
  Stage stage(4096);
  stage.fill("work", false, ServedLimits().working_max);
  const auto late = stage.call("echo", false);
  CHECK(stage.ask("echo") == "waiting");
  CHECK(stage.ask("echo", false, PeerLane::consensus) == "echo");
  stage.scheduler.run_for(4s);
  CHECK((*late && **late));
}

TEST_CASE("a parked request beyond the bound is refused, and others are served") {
  bool flagged = true;
  SECTION("by the caller") {}
  SECTION("by the server, if the caller does not know that it parks") { flagged = false; }
  Stage stage(flagged ? 1 : 2 * parked_requests_max);
  stage.fill("park", flagged, parked_requests_max);
  CHECK(stage.ask("park", flagged) == "busy");
  CHECK(stage.ask("echo") == "echo");
}

}  // namespace
}  // namespace ouro::sim::budget_test
