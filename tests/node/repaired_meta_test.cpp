// A node's metadata database was repaired, and may lack what the node had promised to others.
#include "node/storage.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>

namespace ouro::node::repaired_meta_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

struct Repaired {
  explicit Repaired(std::uint64_t seed, unsigned nodes = 3)
      : cluster(seed, {.nodes = nodes, .n = std::min(nodes, 3u)}) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == nodes; }));
    put("k", "v");
    cluster.scheduler().run_for(1s);  // the answer does not wait for the last replica
  }
  void put(const std::string& key, const std::string& value) {
    auto task = cluster.put(n1, {"b", key}, value, std::nullopt, 5s);
    const auto written = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    REQUIRE((written && *written && (**written).has_value()));
  }
  std::string value(NodeId at) {
    auto task = cluster.get(at, {"b", "k"}, 1, 5s);
    const auto found = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    if (!found || !*found || !**found || (**found)->values.size() != 1) return "nothing";
    return std::string((**found)->values[0].value.view());
  }
  /// What `ouro engine repair` leaves behind, on a node that does not run.
  void repair(NodeId node) {
    cluster.offline(node, [](sim::SimWorld& world, const std::string& directory) {
      const std::string lost = directory + "/meta/lost";
      REQUIRE(world.files().create_directory(lost));
      REQUIRE(world.files().create(lost + "/000001.sst"));
      REQUIRE(world.files().sync_directory(directory + "/meta"));
      REQUIRE(world.files().sync_directory(lost));
    });
  }
  bool all_vote() {
    for (const NodeId node : cluster.serving())
      if (const raft::GroupStatus group = cluster.group(node); group.role == raft::Role::leader)
        return group.configuration.voters == std::vector<NodeId>{n1, n2, n3};
    return false;
  }

  SimCluster cluster;
};

TEST_CASE("a node whose metadata was repaired gets it from the others, and votes again") {
  for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {  // one of them leads
    Repaired t(to_integer(node));
    t.cluster.kill(node);
    t.repair(node);
    // The log contradicts itself: once such a node had to be replaced.
    t.cluster.offline(node, [](engine::Db& meta) {
      const auto rows = meta.scan(raft_table, {"s", "t"});
      rows->seek_to_first();
      REQUIRE(rows->valid());
      engine::Batch batch;
      batch.remove(raft_table, rows->key());
      REQUIRE(meta.commit_sync(std::move(batch), engine::Durability::disk));
    });
    t.cluster.start(node);
    REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(node); }));
    CHECK(t.value(node) == "v");
    CHECK(t.cluster.wait(60s, [&] { return t.all_vote(); }));
    // A run whose number the repair forgot has named writes.
    CHECK(t.cluster.state(node)->members.at(node).boot > 65'536);
    t.cluster.kill(node);
    t.cluster.start(node);
    REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(node); }));
  }
}

TEST_CASE("who may have forgotten a vote gives none, though nobody can lead without it") {
  Repaired t(4);
  for (const NodeId node : {n1, n2, n3}) t.cluster.kill(node);
  t.repair(n2);
  t.cluster.start(n1);
  t.cluster.start(n2);
  t.cluster.scheduler().run_for(60s);
  CHECK(t.cluster.group(n1).role != raft::Role::leader);
  CHECK_FALSE(t.cluster.ready(n2));
  t.cluster.start(n3);
  CHECK(t.cluster.wait(60s, [&] { return t.cluster.ready(n2) && t.all_vote(); }));
}

TEST_CASE("a node that is alone has promised nothing to anybody, and keeps its log") {
  Repaired t(5, 1);
  t.cluster.kill(n1);
  t.repair(n1);
  t.cluster.start(n1);
  REQUIRE(t.cluster.wait(30s, [&] { return t.cluster.ready(n1); }));
  CHECK(t.value(n1) == "v");
  t.put("k", "w");
  // The repair may have lost entries that assigned counter slots.
  const auto state = t.cluster.state(n1);
  REQUIRE(state->counter_slots.size() == 1);
  CHECK(state->counter_slots.front().number >= cluster::StateLimits::counter_slots);
}

}  // namespace
}  // namespace ouro::node::repaired_meta_test
