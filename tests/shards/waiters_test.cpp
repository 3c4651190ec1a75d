// Requests that wait for a lock or a quorum delay nobody else, in the simulator.
#include "sim/run.hpp"
#include "strong/host/shard_wire.hpp"
#include "strong/service.hpp"
#include "tests/shards/must.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::strong::waiters_test {

using namespace std::chrono_literals;

template <class T>
using Pending = std::shared_ptr<const std::optional<Outcome<T>>>;

/// A bucket of one shard, used through a node that does not lead it.
struct Stage : ShardCluster {
  Stage() : ShardCluster(1) {
    REQUIRE(create(1).has_value());
    sim.scheduler().run_for(12s);  // the preferred leader takes over
    at = any(leader());
  }

  Service& service() { return sim.node(at).strong(0); }
  Target target() { return {"s", sim.machine(at).world().loop(0).clock().now() + 5s}; }
  template <class T>
  Pending<T> begin(Task<Outcome<T>> task) {
    return sim::start(sim.scheduler(), sim.machine(at).world().life(), std::move(task));
  }
  /// It must take less than a second.
  template <class T>
  Outcome<T> promptly(Task<Outcome<T>> task) {
    const Pending<T> pending = begin(std::move(task));
    REQUIRE(sim.scheduler().run_until([&pending] { return pending->has_value(); }, 1s));
    return pending->value();
  }
  Revision grant() { return must(promptly(service().grant_lease(target(), 600, {}))).id; }
  Task<Outcome<LockGrant>> acquire(const std::string& name, Revision lease) {
    return service().acquire_lock(target(), {name, lease, 60s});
  }
  void release(const Fence& fence) {
    REQUIRE(promptly(service().release_lock(target(), fence, {})).has_value());
  }

  NodeId at{};
};

TEST_CASE("the most lock waiters that a loop admits delay no write, renewal or grant") {
  Stage stage;
  const Revision holder = stage.grant();
  std::vector<Revision> tokens;
  tokens.reserve(16);
  for (int lock = 0; lock < 16; ++lock)
    tokens.push_back(must(stage.promptly(stage.acquire(std::to_string(lock), holder))).token);
  std::vector<Pending<LockGrant>> waiters;
  while (waiters.size() < 2048) {
    const Revision lease = stage.grant();
    for (int lock = 0; lock < 16; ++lock)
      waiters.push_back(stage.begin(stage.acquire(std::to_string(lock), lease)));
  }
  const std::uint64_t terms = stage.counters().terms;
  for (int round = 0; round < 10; ++round) {
    stage.sim.scheduler().run_for(200ms);
    CHECK(stage.promptly(stage.service().renew_lease(stage.target(), holder, {})).has_value());
    const Txn txn{.then = {{Operation::Kind::put, "key"}}};
    CHECK(stage.promptly(stage.service().execute(stage.target(), txn)).has_value());
  }
  CHECK(stage.counters().terms == terms);
  CHECK(std::ranges::none_of(waiters, [](const auto& each) { return each->has_value(); }));

  const Revision newcomer = stage.grant();
  CHECK(name(stage.promptly(stage.acquire("0", newcomer)).error().code) == "overloaded");
  CHECK(must(stage.promptly(stage.service().show_lock(stage.target(), "0"))).waiters == 128);
  CHECK(must(stage.promptly(stage.acquire("free", newcomer))).position == 0);

  stage.release({"0", tokens[0]});
  stage.sim.scheduler().run_for(500ms);
  CHECK(must(waiters[0]->value()).position == 0);

  // They keep their places through an election.
  stage.sim.kill(stage.leader());
  stage.sim.scheduler().run_for(5s);
  stage.release({"1", tokens[1]});
  stage.sim.scheduler().run_for(1s);
  CHECK(must(waiters[1]->value()).position == 0);
  CHECK(std::ranges::count_if(waiters, [](const auto& each) { return each->has_value(); }) == 2);
}

TEST_CASE("a wait for a lock fails on a node that is cut off, and keeps its place") {
  Stage stage;
  const Revision holder = stage.grant(), lease = stage.grant();
  must(stage.promptly(stage.acquire("lock", holder)));
  const Pending<LockGrant> waiter = stage.begin(stage.acquire("lock", lease));
  stage.sim.scheduler().run_for(1s);
  stage.sim.network().isolate(stage.at);
  stage.sim.scheduler().run_for(11s);
  REQUIRE(waiter->has_value());
  CHECK(waiter->value().error().indeterminate);
  stage.sim.network().heal();
  stage.sim.scheduler().run_for(5s);
  CHECK(must(stage.promptly(stage.service().show_lock(stage.target(), "lock"))).waiters == 1);
}

TEST_CASE("writes that wait for a quorum do not block the packets that complete it") {
  Stage stage;
  const NodeId leader = stage.leader();
  for (const NodeId node : stage.sim.serving())
    if (node != leader && node != stage.at) stage.sim.kill(node);
  std::vector<Pending<TxnResult>> writes;
  for (int i = 0; i < 5000; ++i) {
    Txn txn{.then = {{Operation::Kind::put, std::to_string(i)}}};
    writes.push_back(stage.begin(stage.service().execute(stage.target(), std::move(txn))));
  }
  stage.sim.scheduler().run_for(4s);
  CHECK(std::ranges::all_of(writes, [](const auto& each) { return *each && **each; }));
}

TEST_CASE("a full foreground connection does not stop Raft") {
  Stage stage;
  const NodeId leader = stage.leader();
  for (const NodeId node : stage.sim.serving())
    if (node != leader && node != stage.at) stage.sim.kill(node);
  const std::uint64_t terms = stage.counters().terms;
  // A barrier for a future epoch is a working request that lasts until its deadline.
  sim::SimWorld& world = stage.sim.machine(stage.at).world();
  for (int i = 0; i < 1100; ++i)
    sim::start(stage.sim.scheduler(), world.life(),
               world.loop(0).peers().call(leader, PeerLane::foreground,
                                          to_message(EpochBarrier{1'000'000}),
                                          world.loop(0).clock().now() + 4s));
  stage.sim.scheduler().run_for(100ms);
  stage.at = leader;
  const Txn txn{.then = {{Operation::Kind::put, "key"}}};
  CHECK(stage.promptly(stage.service().execute(stage.target(), txn)).has_value());
  stage.sim.scheduler().run_for(6s);
  CHECK(stage.counters().terms == terms);
}

}  // namespace ouro::strong::waiters_test
