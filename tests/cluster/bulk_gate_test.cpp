// The rate limit of bulk calls from one simulated machine to another region.
#include "cluster/relay/bulk_gate.hpp"
#include "runtime/coroutine.hpp"
#include "sim/machine.hpp"
#include "sim/run.hpp"

#include "tests/support/catch.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace ouro::cluster::bulk_gate_test {
namespace {

using namespace std::chrono_literals;
using Results = std::map<std::string, std::size_t>;

constexpr NodeId caller{1}, source{2};

struct Chunks final : PeerHandler {
  Task<Message> answer(NodeId, Message request, Instant) override {
    ++served;
    request.meta.assign(10'000, 'x');
    co_return request;
  }
  unsigned served = 0;
};

/// The link allows 1,000 bytes per second, so each response uses up ten seconds.
struct Gated {
  Gated() {
    for (sim::Machine* const machine : {&near, &far}) {
      sim::SimWorld& world = machine->boot();
      world.start_now({7, world.node(), 1});
      world.loop(0).peers().serve(chunks);
      world.loop(0).peers().set_addresses({{caller, "m1", 1}, {source, "m2", 1}});
    }
    link->set_bulk_rate(1000);
    near.world().loop(0).peers().set_remote({{source, link}});
    gate = std::make_unique<BulkGate>(near.world().loop(0));
    scheduler.run_for(1s);
  }
  ~Gated() {
    near.kill();
    far.kill();
  }
  Gated(const Gated&) = delete;
  Gated& operator=(const Gated&) = delete;

  /// Starts calls, and lets a second pass.
  void call(Duration timeout, std::size_t count = 1) {
    sim::spawn(scheduler, near.world().life(), send(timeout, count));
    scheduler.run_for(1s);
  }
  Task<void> send(Duration timeout, std::size_t count) {
    for (; count > 0; --count)
      gate->send(source, link, {1, "", {}}, near.world().loop(0).clock().now() + timeout,
                 [this](const Result<Message>& reply) {
                   ++results[reply ? "ok" : std::string(name(reply.error().code))];
                 });
    co_return;
  }

  sim::Scheduler scheduler{1};
  sim::Network network{scheduler, 1, {.quality = {.slow_permille = 0}}};
  sim::Machine near{scheduler, network, caller, 1};
  sim::Machine far{scheduler, network, source, 1};
  Chunks chunks;
  std::shared_ptr<RegionLink> link = std::make_shared<RegionLink>();
  std::unique_ptr<BulkGate> gate;
  Results results;
};

TEST_CASE("a bulk call waits until the rate covers the previous response", "[regions]") {
  Gated t;
  t.call(1min);
  t.call(1min);
  t.scheduler.run_for(7s);
  CHECK(t.results == Results{{"ok", 1}});
  t.scheduler.run_for(2s);
  CHECK(t.results == Results{{"ok", 2}});
}

TEST_CASE("a bulk call that cannot start in the first half of its time is never sent",
          "[regions]") {
  Gated t;
  t.call(1min);
  t.call(12s);
  t.scheduler.run_for(20s);
  CHECK(t.results == Results{{"ok", 1}, {"busy", 1}});
  CHECK(t.chunks.served == 1);
}

TEST_CASE("the waiting bulk calls are bounded, and fail when the gate closes", "[regions]") {
  Gated t;
  t.call(1min);
  t.call(1min, BulkGate::waiting_max + 1);
  CHECK(t.results["busy"] == 1);
  sim::spawn(t.scheduler, t.near.world().life(), t.gate->close());
  t.scheduler.run_for(1s);
  CHECK(t.results == Results{{"ok", 1}, {"busy", BulkGate::waiting_max + 1}});
}

}  // namespace
}  // namespace ouro::cluster::bulk_gate_test
