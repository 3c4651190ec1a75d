// Shards follow changes of the topology while clients write, in the simulator.
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::strong::moves_test {

using namespace std::chrono_literals;

NodeId add_node(ShardCluster& cluster) {
  const NodeId machine = cluster.sim.add();
  REQUIRE(cluster.work(30s, [&] { return cluster.sim.ready(machine); }));
  return machine;
}

void carry_out(ShardCluster& cluster, cluster::CommandBody command) {
  const auto carried_out = cluster.sim.carry_out(cluster.any(), std::move(command), 10s);
  REQUIRE(carried_out.has_value());
}

bool votes_anywhere(ShardCluster& cluster, NodeId node) {
  return std::ranges::any_of(cluster.shards(), [node](const ShardStatus& shard) {
    return std::ranges::binary_search(shard.voters, node);
  });
}

TEST_CASE("shards move through a join, a leave and a replacement with a node cut off", "[S-41]") {
  for (std::uint64_t step = 0; step < 9; ++step) {
    CAPTURE(step);
    ShardCluster cluster(step + 1, {.nodes = 4});
    REQUIRE(cluster.create(4).has_value());
    const bool joins = step % 3 != 1, leaves = step % 3 != 0;
    const NodeId old{2}, newcomer = joins ? cluster.sim.id_of(add_node(cluster)) : NodeId{};
    if (joins && leaves) carry_out(cluster, cluster::StageReplace{old, newcomer});
    if (!joins) carry_out(cluster, cluster::StageLeave{old});
    cluster.commit_plan();
    cluster.work(static_cast<int>(step / 3) * 300ms);
    cluster.sim.network().isolate(cluster.any());
    cluster.work(5s);
    cluster.sim.network().heal();
    REQUIRE(cluster.settle());
    CHECK(votes_anywhere(cluster, old) == !leaves);
    CHECK(votes_anywhere(cluster, newcomer) == joins);
    cluster.check_counters();
  }
}

TEST_CASE("a second change is refused while shards move, and an abort moves them back", "[S-42]") {
  ShardCluster cluster(20);
  REQUIRE(cluster.create(8).has_value());
  const NodeId machine = add_node(cluster), newcomer = cluster.sim.id_of(machine);
  cluster.sim.kill(machine);
  cluster.commit_plan();
  cluster.work(2s);
  carry_out(cluster, cluster::StageLeave{NodeId(1)});
  CHECK(cluster.sim.plan(NodeId(2), 10s).error().code == ErrorCode::busy);
  carry_out(cluster, cluster::Abort{cluster.sim.state(NodeId(2))->change->id});
  cluster.sim.start(machine);
  REQUIRE(cluster.settle());
  CHECK_FALSE(votes_anywhere(cluster, newcomer));
  cluster.check_counters();
}

TEST_CASE("a single node grows to three voters, and n can be lowered again") {
  ShardCluster cluster(21, {.nodes = 1});
  REQUIRE(cluster.create(2).has_value());
  add_node(cluster);
  add_node(cluster);
  cluster.commit_plan();
  REQUIRE(cluster.settle());
  CHECK(cluster.shards().at(1).voters.size() == 3);
  carry_out(cluster, cluster::DoubleArcs{32});
  cluster::SetBucket fewer{"s", cluster::bucket(*cluster.sim.state(NodeId(1)), "s")};
  fewer.properties.n = 1;
  carry_out(cluster, fewer);
  REQUIRE(cluster.settle());
  std::size_t replicas = 0;
  cluster.work(1s);
  for (const NodeId machine : cluster.sim.serving())
    replicas += cluster.sim.node(machine).shard_report().replicas.size();
  CHECK(replicas == 2);
  cluster.check_counters();
}

TEST_CASE("the replicas of a node that is declared lost are rebuilt on the others") {
  ShardCluster cluster(22, {.nodes = 4});
  REQUIRE(cluster.create(4).has_value());
  cluster.work(2s);
  cluster.sim.kill(NodeId(4));
  cluster.work(5s);
  carry_out(cluster, cluster::ForgetLost{{NodeId(4)}});
  REQUIRE(cluster.settle());
  for (const ShardStatus& shard : cluster.shards())
    CHECK(shard.voters == std::vector{NodeId(1), NodeId(2), NodeId(3)});
  cluster.check_counters();
}

}  // namespace ouro::strong::moves_test
