// When a bucket doubles its shards, what it reports meanwhile, and what may happen beside it.
#include "node/recovery.hpp"
#include "sim/run.hpp"
#include "strong/growth_status.hpp"
#include "strong/host/shard_format.hpp"
#include "strong/model/plan.hpp"
#include "strong/service.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::doubling_test {

using namespace std::chrono_literals;

std::vector<ShardStatus> shards_of_mib(const std::vector<std::uint64_t>& sizes) {
  std::vector<ShardStatus> shards;
  shards.reserve(sizes.size());
  for (unsigned shard = 0; shard < sizes.size(); ++shard)
    shards.push_back({.shard = shard, .leader = NodeId{1}, .client_bytes = sizes[shard] << 20});
  return shards;
}

void propose(ShardCluster& cluster, cluster::CommandBody command) {
  const auto applied = cluster.sim.carry_out(cluster.any(), std::move(command), 10s);
  INFO((applied ? "" : applied.error().message));
  REQUIRE(applied.has_value());
}

void set_growth(ShardCluster& cluster, unsigned shards, std::uint32_t shard_mib = 0) {
  cluster::SetBucket set{"s", {}};
  set.properties.conflicts = cluster::Conflicts::strong;
  set.properties.shards = shards;
  set.properties.shard_mib = shard_mib;
  propose(cluster, set);
}

bool grows_to(ShardCluster& cluster, unsigned count) {
  for (int second = 0; second < 90; ++second) {
    cluster.work(1s);
    if (const auto shards = cluster.shards(); !growth_status(shards, count))
      return shards.size() == count;
  }
  return false;
}

/// Puts of long, expiring keys that the first split of a single shard moves.
Txn moving_puts(const KeyLayout& layout, char letter, const std::string& value) {
  Txn txn;
  for (unsigned n = 0; txn.then.size() < txn_items_max - 3; ++n) {
    std::string key = std::string(4000, letter) + std::to_string(n);
    if (cluster::shard_at_depth(layout.token_of(key), 1, 1) != 1) continue;
    txn.then.push_back({.kind = Operation::Kind::put,
                        .key = std::move(key),
                        .value = SharedBytes(value),
                        .ttl_seconds = 3600});
  }
  return txn;
}

TEST_CASE("Raft takes a transaction at all its limits during a copy, also to a restarted replica") {
  ShardCluster cluster(1);
  REQUIRE(cluster.create(1).has_value());
  propose(cluster,
          cluster::CreateIndex{"s", {.name = "n", .fields = {"n"}, .id = 1, .version = 2}});
  cluster.work(2s);
  const NodeId leader = cluster.leader();
  const KeyLayout layout{"s", "", cluster.sim.node(leader).metadata().view()->hash_seed(), 1};
  for (const char letter : {'a', 'b'})
    REQUIRE(cluster.execute_txn(leader, moving_puts(layout, letter, R"({"n":0})")));
  for (const char* const key : {"large", "l1", "l2", "l3", "l4", "l5", "l6", "l7"})
    cluster.put(key, std::string(strong_value_size_max, 'x'));
  Txn txn = moving_puts(layout, 'a', R"({"n":[1,2]})" + std::string(8500, ' '));
  txn.then.push_back({.kind = Operation::Kind::remove, .range = TxnRange{"b"}});
  txn.then.insert(txn.then.end(), 2, {Operation::Kind::get, "large"});
  txn.idempotency_key = "with a receipt";
  set_growth(cluster, 2);
  for (int polls = 0; cluster.shards().front().split != SplitStage::copy; ++polls) {
    REQUIRE(polls < 5000);
    cluster.sim.scheduler().run_for(2ms);
  }
  const auto term = cluster.shards().front().term;
  const NodeId absent = cluster.any(leader);
  cluster.sim.kill(absent);
  REQUIRE(cluster.execute_txn(leader, txn));
  CHECK(cluster.shards().front().term == term);
  cluster.sim.start(absent);
  CHECK(grows_to(cluster, 2));
  CHECK(cluster.settle());
}

TEST_CASE("a bucket has outgrown its shards only if most are known to be too large") {
  CHECK_FALSE(has_outgrown(shards_of_mib({900, 900, 2, 1}), 2));
  std::vector<ShardStatus> shards = shards_of_mib({3, 3, 3, 0});
  CHECK(has_outgrown(shards, 2));
  CHECK_FALSE(has_outgrown(shards, 0));
  SECTION("unmeasured") { shards[0].client_bytes.reset(); }
  SECTION("leaderless") { shards[3].leader.reset(); }
  SECTION("incoming") { shards[3].incoming = true; }
  CHECK_FALSE(has_outgrown(shards, 2));
}

TEST_CASE("the progress of a doubling is the mean of its splits") {
  std::vector<ShardStatus> shards = shards_of_mib({4, 8, 4, 2});
  CHECK_FALSE(growth_status(shards, 2).has_value());
  shards[3].incoming = true;
  shards[3].leader.reset();
  const GrowthStatus growth = growth_status(shards, 16).value_or(GrowthStatus());
  CHECK(growth.to == 16);
  CHECK(growth.percent == 70);
  CHECK(growth.waiting_for == "a leader of shard 3");
}

TEST_CASE("the stored range of shard 255 ends where the next bucket begins") {
  CHECK(replica_range({7, 255}).end == replica_range({8, 0}).start);
}

TEST_CASE("a value of two bytes is read from its value file, although its head is as long") {
  const auto configure = [](NodeId, node::NodeConfig& config) { config.value_threshold = 1; };
  ShardCluster cluster(9, {.nodes = 1, .configure = configure});
  REQUIRE(cluster.create(1).has_value());
  constexpr int keys = 12;
  for (int key = 0; key < keys; ++key) cluster.put("key" + std::to_string(key), "ab");
  for (int flush = 0; flush < 3; ++flush) cluster.put("filler", std::string(40'000, 'v'));
  const NodeId at = cluster.any();
  sim::SimWorld& world = cluster.sim.machine(at).world();
  auto scan = cluster.sim.node(at).strong(0).list(
      {"s", world.loop(0).clock().now() + 5s}, {.prefix = "key", .values = true, .reverse = true});
  const auto listed = sim::run(cluster.sim.scheduler(), world.life(), std::move(scan), 10s);
  CHECK((listed && *listed && (*listed)->items.at(0).value.bytes.view() == "ab"));
  set_growth(cluster, 2);
  REQUIRE(grows_to(cluster, 2));
  for (int key = 0; key < keys; ++key) CHECK(cluster.get("key" + std::to_string(key)) == "ab");
}

TEST_CASE("a bucket doubles by size until most shards are small enough, and no further") {
  ShardCluster cluster(1);
  REQUIRE(cluster.create(1).has_value());
  const std::string value(std::size_t{16} << 10, 'v');
  for (int key = 0; key < 96; ++key) cluster.put("key" + std::to_string(key), value);
  set_growth(cluster, 1, 1);
  REQUIRE(grows_to(cluster, 2));
  cluster.sim.scheduler().run_for(35s);
  CHECK(cluster.shards().size() == 2);
  for (int key = 0; key < 96; ++key) CHECK(cluster.get("key" + std::to_string(key)) == value);
  cluster.check_counters();
}

TEST_CASE("a node leaves while a bucket grows") {
  ShardCluster cluster(2, {.nodes = 4});
  REQUIRE(cluster.create(1).has_value());
  cluster.work(1s);
  const NodeId leaving = cluster.sim.id_of(cluster.leader());
  propose(cluster, cluster::StageLeave{leaving});
  set_growth(cluster, 4);
  cluster.commit_plan();
  REQUIRE(grows_to(cluster, 4));
  REQUIRE(cluster.settle());
  for (const ShardStatus& shard : cluster.shards())
    CHECK(std::ranges::count(shard.voters, leaving) == 0);
  cluster.check_counters();
}

TEST_CASE("a bucket is dropped while it grows") {
  ShardCluster cluster(3);
  REQUIRE(cluster.create(1).has_value());
  cluster.put("key", "old");
  set_growth(cluster, 8);
  REQUIRE(cluster.drop().has_value());
  REQUIRE(cluster.create(1).has_value());
  set_growth(cluster, 2);
  REQUIRE(grows_to(cluster, 2));
  CHECK_FALSE(cluster.get("key").has_value());
}

TEST_CASE("a doubling ends after its parent was recovered by force") {
  for (const Duration delay : {0ms, 150ms, 400ms}) {
    ShardCluster cluster(4, {.nodes = 5});
    REQUIRE(cluster.create(1).has_value());
    for (int key = 0; key < 16; ++key) cluster.put("key" + std::to_string(key), "kept");
    std::vector<NodeId> lost = cluster.shards().at(0).voters;
    lost.pop_back();
    set_growth(cluster, 2);
    cluster.sim.scheduler().run_for(delay);
    for (const NodeId node : lost) cluster.sim.kill(node);
    cluster.sim.scheduler().run_for(10s);
    propose(cluster, cluster::ForgetLost{lost, true});
    cluster.sim.scheduler().run_for(1s);
    REQUIRE(cluster.recover().has_value());
    REQUIRE(grows_to(cluster, 2));
    for (int key = 0; key < 16; ++key) CHECK(cluster.get("key" + std::to_string(key)) == "kept");
  }
}

/// Grows the bucket while a node is down, and then recovers the metadata from that node.
void lose_doublings(ShardCluster& cluster, unsigned shards) {
  const NodeId stale{3};
  cluster.sim.kill(stale);
  cluster.sim.scheduler().run_for(5s);
  set_growth(cluster, shards);
  REQUIRE(grows_to(cluster, shards));
  cluster.sim.scheduler().run_for(3s);
  Result<node::Takeover> taken = node::Takeover();
  cluster.sim.offline(stale, [&](engine::Db& meta) { taken = node::take_over(meta, 0xabcdef); });
  REQUIRE(taken.has_value());
  for (const NodeId other : {NodeId{1}, NodeId{2}}) {
    cluster.sim.kill(other);
    cluster.sim.offline(other,
                        [&](engine::Db& meta) { REQUIRE(node::wait_for(meta, *taken, true)); });
  }
  for (const NodeId each : cluster.sim.nodes()) cluster.sim.start(each);
  cluster.sim.scheduler().run_for(20s);
}

TEST_CASE("the keys of doublings that the metadata has lost can be recovered") {
  ShardCluster cluster(5, {.nodes = 3});
  REQUIRE(cluster.create(1).has_value());
  for (int key = 0; key < 16; ++key) cluster.put("key" + std::to_string(key), "kept");
  lose_doublings(cluster, 4);
  REQUIRE(cluster.shards().size() == 1);
  CHECK(cluster.shards().at(0).split == SplitStage::unplaced_child);
  // The epoch passes those at which the children were placed.
  for (std::uint32_t mib = 100; mib < 110; ++mib) set_growth(cluster, 1, mib);
  for (const unsigned shards : {2U, 4U}) {
    set_growth(cluster, shards);
    cluster.sim.scheduler().run_for(5s);
    REQUIRE(cluster.recover().has_value());
    REQUIRE(grows_to(cluster, shards));
  }
  for (int key = 0; key < 16; ++key) CHECK(cluster.get("key" + std::to_string(key)) == "kept");
  cluster.check_counters();
}

}  // namespace ouro::strong::doubling_test
