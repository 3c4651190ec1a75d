// A cluster below feature_level_base waits for all its members, and then raises its level.
#include "node/bootstrap/upgrade_wait.hpp"
#include "base/feature.hpp"
#include "cluster/state/state_codec.hpp"
#include "node/bootstrap/upgrade_rules.hpp"
#include "node/storage.hpp"
#include "raft/storage.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"

#include <map>
#include <string>
#include <variant>

namespace ouro::node::upgrade_wait_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

/// Three members at level 7, of which n1 and n2 have this release.
struct Rules {
  Rules() {
    state.feature_level = 7;
    for (const NodeId id : {n1, n2, n3}) {
      state.members[id].name = "n" + std::to_string(to_integer(id));
      state.members[id].features = {1, id == n3 ? 7 : feature_level_max};
    }
  }
  [[nodiscard]] UpgradeStep step() const { return next_upgrade_step(signs); }

  cluster::State state;
  UpgradeOptions options;
  UpgradeSigns signs{state, options, n1, true, {n2}, {n3}};
};

TEST_CASE("the level rises only when every member that is not lost has this release") {
  Rules rules;
  CHECK_FALSE(rules.step().command);
  rules.state.members[n3].features.max = feature_level_base;
  CHECK_FALSE(rules.step().command);
  rules.state.members[n3].lost = true;
  CHECK(std::get<cluster::SetFeatureLevel>(rules.step().command.value()).level ==
        feature_level_base);
  rules.signs.is_current = false;
  CHECK_FALSE(rules.step().command);
}

TEST_CASE("a waiting node says which members it lacks, and how to go on without them") {
  Rules rules;
  CHECK(rules.step().reason.contains("Not running: n3. To go on"));
  CHECK(rules.step().reason.contains("--upgrade-without"));
  CHECK_FALSE(rules.step().reason.contains("recover"));
  rules.signs.reachable.insert(n3);
  CHECK(rules.step().reason.ends_with("Still on an older release: n3"));
  rules.signs.is_current = false;
  CHECK_FALSE(rules.step().reason.contains("older release"));
  CHECK(rules.step().reason.contains("ouro cluster recover"));
  rules.options.without = {"n4"};
  CHECK(rules.step().reason.contains(R"("n4", which is not a member)"));
}

TEST_CASE("a named member is declared lost only if it is down and nothing else is missing") {
  Rules rules;
  rules.options.without = {"n2", "n3"};
  const auto lost = std::get<cluster::ForgetLost>(rules.step().command.value());
  CHECK(lost.nodes == std::vector{n3});
  CHECK_FALSE(lost.accept_data_loss);
  SECTION("it still runs") { rules.signs.reachable.insert(n3); }
  SECTION("it may be starting") { rules.signs.dead.clear(); }
  SECTION("the metadata may be stale") { rules.signs.is_current = false; }
  SECTION("another is missing") {
    rules.options.without = {"n3"};
    rules.state.members[n2].features.max = 7;
  }
  CHECK_FALSE(rules.step().command);
}

/// The directories of release 0.1.0, with no node running.
struct OldCluster {
  explicit OldCluster(std::uint64_t seed, unsigned n = 3) : nodes(seed, options(n)) {}

  SimClusterOptions options(unsigned n) {
    SimClusterOptions made;
    made.n = n;
    made.start = false;
    made.founded_at_level_1 = true;
    made.configure = [this](NodeId machine, NodeConfig& config) {
      config.upgrade = upgrade[machine];
      config.upgrade_waits = [this, machine](const std::string& why) { reasons[machine] = why; };
    };
    return made;
  }
  bool serve(std::size_t count) {
    return nodes.wait(60s, [&] { return nodes.serving().size() == count; });
  }
  void restart(NodeId machine) {
    nodes.kill(machine);
    nodes.start(machine);
  }

  std::map<NodeId, UpgradeOptions> upgrade;
  std::map<NodeId, std::string> reasons;
  SimCluster nodes;
};

TEST_CASE("nodes on old data wait for the last member, and then serve at the base level") {
  OldCluster old(1);
  old.nodes.start(n1);
  old.nodes.start(n2);
  CHECK_FALSE(old.nodes.wait(60s, [&] { return !old.nodes.serving().empty(); }));
  CHECK(old.reasons[n1].contains("Not running: n3."));
  CHECK(old.nodes.state(n1)->feature_level == 1);

  old.nodes.start(n3);
  REQUIRE(old.serve(3));
  CHECK(old.nodes.state(n3)->feature_level == feature_level_base);
}

TEST_CASE("a waiting node leaves an identity that its release can open") {
  OldCluster old(2);
  old.nodes.start(n1);
  old.nodes.start(n2);
  old.nodes.scheduler().run_for(30s);
  old.nodes.kill(n1);
  old.nodes.offline(n1, [](engine::Db& meta) {
    const auto identity = must(cluster::read_identity(meta, system_table));
    CHECK((identity && identity->founding == 0 && identity->guard == 0));
    CHECK(must(has_unswept_rows(meta)));
  });
}

TEST_CASE("the mark of unswept rows lasts until the whole table has been swept") {
  OldCluster old(3);
  for (const NodeId node : {n1, n2, n3}) old.nodes.start(node);
  REQUIRE(old.serve(3));
  old.nodes.scheduler().run_for(60s);
  old.nodes.shut_down(n1);
  old.nodes.offline(n1, [](engine::Db& meta) { CHECK_FALSE(must(has_unswept_rows(meta))); });
}

TEST_CASE("an upgrade goes on without a named member, and its nodes restart from a snapshot") {
  OldCluster old(4);
  old.upgrade[n2].without = {"n3"};
  old.nodes.start(n1);
  old.nodes.start(n2);
  REQUIRE(old.serve(2));
  CHECK(old.nodes.state(n1)->members.at(n3).lost);
  for (unsigned change = 0; change < 600; ++change) {
    cluster::SetBucket bucket;
    bucket.name = "filler";
    bucket.properties.ttl_seconds = 1000 + change;
    REQUIRE(old.nodes.carry_out(n1, bucket, 10s));
  }
  CHECK(old.nodes.group(n1).first > 256);
  old.restart(n1);
  old.restart(n2);
  REQUIRE(old.serve(2));

  // Release 0.8.0 cannot read a snapshot that lists n3, so its removal brings a new one at once.
  REQUIRE(old.nodes.carry_out(n1, cluster::StageLeave{n3}, 10s));
  REQUIRE(old.nodes.commit(n1, must(old.nodes.plan(n1, 10s)).hash, 10s));
  REQUIRE(old.nodes.wait(120s, [&] { return !old.nodes.state(n2)->members.contains(n3); }));
  old.nodes.scheduler().run_for(1s);
  old.nodes.kill(n2);
  old.nodes.offline(n2, [](engine::Db& meta) {
    const auto stored = must(raft::Storage(meta, raft_table).load());
    REQUIRE(stored);
    const cluster::State state = must(cluster::decode_state(stored->snapshot.state));
    CHECK_FALSE(state.members.contains(n3));
  });
}

TEST_CASE("an upgrade gives up the only replica of a key only if the operator accepts that") {
  OldCluster old(5, 1);
  old.upgrade[n1].without = {"n3"};
  old.nodes.start(n1);
  old.nodes.start(n2);
  CHECK_FALSE(old.nodes.wait(60s, [&] { return !old.nodes.serving().empty(); }));
  CHECK(old.reasons[n1].contains("--accept-data-loss"));
  old.upgrade[n1].accept_data_loss = true;
  old.restart(n1);
  CHECK(old.serve(2));
}

TEST_CASE("an upgrade ends although all nodes lose power at any moment of it") {
  bool served = false;
  for (unsigned step = 0; !served; ++step) {
    CAPTURE(step);
    REQUIRE(step < 200);
    OldCluster old(6);
    for (const NodeId node : {n1, n2, n3}) old.nodes.start(node);
    sim::FileSystem& disk = old.nodes.machine(n1).disk();
    const std::uint64_t last = disk.changes() + step;
    old.nodes.scheduler().run_until([&] { return disk.changes() >= last; }, 30s);
    served = old.nodes.ready(n1);
    for (const NodeId node : {n1, n2, n3}) old.nodes.power_loss(node, {});
    for (const NodeId node : {n1, n2, n3}) old.nodes.start(node);
    REQUIRE(old.serve(3));
    CHECK(old.nodes.state(n1)->feature_level == feature_level_base);
  }
}

}  // namespace
}  // namespace ouro::node::upgrade_wait_test
