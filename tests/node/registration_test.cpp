// How the run of a node becomes known to the cluster, or is refused.
#include "base/feature.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

namespace ouro::node::registration_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

TEST_CASE("a node that dies before it hears that it was let in is that member when it is back") {
  SimCluster cluster(1);
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(n1); }));
  const NodeId machine = cluster.add();
  const auto let_in = [&] { return cluster.state(n1)->members.size() == 4; };
  REQUIRE(cluster.scheduler().run_until(let_in, 30s));
  cluster.kill(machine);
  cluster.start(machine);
  const auto registered = [&] {
    const Boot boot = cluster.state(n1)->members.at(NodeId(4)).boot;
    return cluster.ready(machine) && boot > 1 && boot == cluster.node(machine).identity().boot;
  };
  CHECK(cluster.wait(30s, registered));
  CHECK_FALSE(cluster.failure(machine).has_value());
  CHECK(cluster.state(n1)->members.size() == 4);
}

TEST_CASE("a new node that is cut off does not serve with metadata from before its join") {
  bool served = false;
  for (int step = 0; !served; ++step) {
    CAPTURE(step);
    REQUIRE(step < 100);
    SimCluster cluster(1);
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
    const NodeId machine = cluster.add();
    for (const NodeId member : {n1, n2, n3})
      cluster.network().set_round_trip(machine, member, 100ms);
    const auto let_in = [&] { return cluster.state(n1)->members.size() == 4; };
    REQUIRE(cluster.scheduler().run_until(let_in, 30s));
    cluster.scheduler().run_for(step * 50ms);
    cluster.network().isolate(machine);
    served = cluster.wait(10s, [&] { return cluster.ready(machine); });
    if (served) CHECK(cluster.state(machine)->members.size() == 4);
  }
}

TEST_CASE("a node that loses power at any moment of joining is a member when it is back") {
  SimCluster cluster(3, SimClusterOptions{1, 1});
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(n1); }));
  bool joined = false;
  for (std::uint64_t change = 0; !joined; ++change) {
    CAPTURE(change);
    const NodeId machine = cluster.add();
    sim::FileSystem& disk = cluster.machine(machine).disk();
    disk.stop_after_change(disk.changes() + change);
    const auto ends = [&] { return cluster.ready(machine) || cluster.failure(machine); };
    joined = cluster.wait(10s, ends) && cluster.ready(machine);
    cluster.power_loss(machine, {});
    cluster.start(machine);
    REQUIRE(cluster.wait(30s, ends));
    CHECK_FALSE(cluster.failure(machine).has_value());
  }
}

TEST_CASE("a founder that lost its disk does not come back as itself") {
  SimCluster cluster(5);
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
  cluster.kill(n3);
  cluster.wipe(n3, true);
  cluster.start(n3);
  REQUIRE(cluster.wait(20s, [&] { return cluster.failure(n3).has_value(); }));
  CHECK(cluster.failure(n3)->code == ErrorCode::denied);
  CHECK(cluster.failure(n3)->message.find("--join") != std::string::npos);
}

TEST_CASE("a lone founder that lost its disk does not go on as another cluster") {
  SimCluster cluster(4, SimClusterOptions{1, 1});
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(n1); }));
  const NodeId second = cluster.add();
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(second); }));
  cluster.kill(n1);
  cluster.wipe(n1, true);
  for (int run = 0; run < 2; ++run) {
    cluster.start(n1);
    REQUIRE(cluster.wait(5s, [&] { return cluster.failure(n1).has_value(); }));
    CHECK(cluster.failure(n1)->code == ErrorCode::denied);
    CHECK(cluster.failure(n1)->message.find("--join") != std::string::npos);
    cluster.kill(n1);
  }
}

TEST_CASE("a build that the cluster has left behind ends and says why") {
  constexpr std::uint32_t next_level = feature_level_max + 1;
  SimCluster cluster(2);
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
  for (const NodeId id : {n1, n2, n3}) {  // as if they ran a newer build
    const cluster::Member member = cluster.state(n1)->members.at(id);
    const cluster::Registration newer{member.instance, member.run,       member.boot,
                                      member.host,     member.http_port, member.peer_port,
                                      {1, next_level}};
    REQUIRE(cluster.carry_out(n1, cluster::Register{id, newer}, 5s).has_value());
  }
  REQUIRE(cluster.carry_out(n1, cluster::SetFeatureLevel{next_level}, 5s).has_value());
  cluster.kill(n3);
  cluster.start(n3);
  REQUIRE(cluster.wait(10s, [&] { return cluster.failure(n3).has_value(); }));
  CHECK(cluster.failure(n3)->code == ErrorCode::unsupported);
}

}  // namespace
}  // namespace ouro::node::registration_test
