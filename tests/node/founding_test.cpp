// How empty directories found a cluster, and what a node checks about itself when it starts.
#include "cluster/cluster_wire.hpp"
#include "node/bootstrap/founding_record.hpp"
#include "node/bootstrap/founding_rules.hpp"
#include "node/storage.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <set>
#include <string>

namespace ouro::node::founding_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId m1{1}, m2{2}, m3{3};

SimClusterOptions stopped(unsigned nodes, std::function<void(NodeId, NodeConfig&)> configure = {}) {
  SimClusterOptions options;
  options.nodes = nodes;
  options.start = false;
  options.configure = std::move(configure);
  return options;
}

void expecting(NodeId /*machine*/, NodeConfig& config) {
  if (config.founding) use_bootstrap_expect(config);
}

/// Whether `count` nodes come to serve as members of one founding, with their runs registered.
bool forms(SimCluster& cluster, std::size_t count) {
  return cluster.wait(60s, [&] {
    const std::vector<NodeId> serving = cluster.serving();
    return serving.size() == count && std::ranges::all_of(serving, [&](NodeId machine) {
             const cluster::Identity& own = cluster.node(machine).identity();
             const cluster::Member* known = member(*cluster.state(serving.front()), own.node);
             return known != nullptr && known->instance == own.instance && known->boot == own.boot;
           });
  });
}

bool stops_with(SimCluster& cluster, NodeId machine, const std::string& words) {
  cluster.wait(20s, [&] { return cluster.failure(machine).has_value(); });
  const Error error = cluster.failure(machine).value_or(Error{ErrorCode::io, "it runs"});
  if (!error.message.contains(words)) FAIL(error.message);
  const bool served = cluster.ready(machine);
  cluster.kill(machine);
  return !served;
}

bool nobody_serves(SimCluster& cluster) {
  return !cluster.wait(20s, [&] { return !cluster.serving().empty(); });
}

void kill_all(SimCluster& cluster) {
  for (const NodeId machine : cluster.nodes())
    if (cluster.running(machine)) cluster.kill(machine);
}

TEST_CASE("a majority founds at the highest level, and a late founder enters through the log",
          "[founding]") {
  SimCluster cluster(1, stopped(3));
  cluster.start(m1);
  CHECK(nobody_serves(cluster));
  cluster.start(m2);
  REQUIRE(forms(cluster, 2));
  CHECK(cluster.state(m1)->founding_id != 0);
  CHECK(cluster.state(m1)->feature_level == cluster.state(m1)->members.at(m1).features.max);

  // Without the log's majority it is not admitted, so its vote cannot make one.
  cluster.kill(m2);
  cluster.scheduler().run_for(5s);
  cluster.start(m3);
  cluster.scheduler().run_for(30s);
  CHECK_FALSE(cluster.ready(m3));
  CHECK(cluster.group(m1).role != raft::Role::leader);
  cluster.start(m2);
  CHECK(forms(cluster, 3));
}

TEST_CASE("one founder that requires all founders makes the others wait too", "[founding]") {
  SimCluster cluster(2, stopped(3, [](NodeId machine, NodeConfig& config) {
                       config.require_all_founders = machine == m2;
                     }));
  cluster.start(m1);
  cluster.start(m2);
  CHECK(nobody_serves(cluster));
  cluster.start(m3);
  REQUIRE(forms(cluster, 3));
  kill_all(cluster);
  cluster.start(m2);
  cluster.start(m3);
  CHECK(forms(cluster, 2));
}

TEST_CASE("founders with different settings do not count each other", "[founding]") {
  SimCluster cluster(3, stopped(2, [](NodeId machine, NodeConfig& config) {
                       config.founding->hash_seed = to_integer(machine);
                     }));
  cluster.start(m1);
  cluster.start(m2);
  CHECK(nobody_serves(cluster));
}

TEST_CASE("bootstrap-expect needs all its nodes, in any order; a later node joins", "[founding]") {
  SimCluster cluster(4, stopped(3, [](NodeId machine, NodeConfig& config) {
                       expecting(machine, config);
                       config.bootstrap_expect = 3;
                       config.seeds = {{"all", 7170}};
                       config.resolve = [](std::string, Instant) -> Task<std::vector<std::string>> {
                         std::vector<std::string> hosts{"m1", "m2", "m3"};
                         co_return hosts;
                       };
                     }));
  cluster.start(m3);
  cluster.start(m1);
  CHECK(nobody_serves(cluster));
  cluster.start(m2);
  REQUIRE(forms(cluster, 3));
  CHECK(cluster.state(m1)->table.seats.size() == 3);
  const NodeId fourth = cluster.add();
  REQUIRE(forms(cluster, 4));
  CHECK(*status(*cluster.state(m1), cluster.id_of(fourth)) == cluster::MemberStatus::staged);
}

TEST_CASE("founders agree although each ballot takes several seconds", "[founding]") {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    SimCluster cluster(seed, stopped(2 + seed % 4, expecting));
    for (const NodeId machine : cluster.nodes()) {
      for (const NodeId other : cluster.nodes())
        cluster.network().set_round_trip(machine, other, 800ms);
      cluster.start(machine);
      cluster.scheduler().run_for(seed * 50ms);
    }
    cluster.scheduler().run_for(45s);
    kill_all(cluster);
    bool founded = false;
    for (const NodeId machine : cluster.nodes())
      cluster.offline(machine, [&](engine::Db& meta) {
        const auto identity = cluster::read_identity(meta, system_table);
        founded = founded || (identity && identity->has_value());
      });
    CHECK(founded);
  }
}

TEST_CASE("founders that lose power at any write end in one cluster", "[founding]") {
  for (const NodeId victim : {m1, m2}) {
    bool founded = false;
    for (std::uint64_t change = 0; !founded; change += 2) {
      CAPTURE(to_integer(victim), change);
      SimCluster cluster(5, stopped(2));
      cluster.start(m1);
      cluster.start(m2);
      sim::FileSystem& disk = cluster.machine(victim).disk();
      disk.stop_after_change(disk.changes() + change);
      cluster.wait(5s, [&] { return cluster.ready(victim) || cluster.failure(victim); });
      founded = cluster.ready(victim);
      cluster.power_loss(victim, {});
      cluster.start(victim);
      REQUIRE(forms(cluster, 2));
    }
  }
}

TEST_CASE("a wiped founder that starts first neither votes nor serves", "[founding]") {
  SimCluster cluster(6);
  REQUIRE(forms(cluster, 3));
  kill_all(cluster);
  cluster.wipe(m3, true);
  cluster.start(m3);
  CHECK(nobody_serves(cluster));
  cluster.start(m1);
  CHECK(stops_with(cluster, m3, "ouro cluster replace"));

  // It remembers that the cluster exists, and founds no other with a second wiped node.
  kill_all(cluster);
  cluster.wipe(m2, true);
  cluster.start(m2);
  cluster.start(m3);
  CHECK(nobody_serves(cluster));
}

TEST_CASE("a founder that lost only its metadata does not come back", "[founding]") {
  SimCluster cluster(7);
  REQUIRE(forms(cluster, 3));
  cluster.kill(m3);
  cluster.offline(m3, [](sim::SimWorld& world, const std::string& directory) {
    const std::string meta = directory + "/meta/";
    const std::vector<std::string> names = *world.files().list(directory + "/meta");
    for (const std::string& name : names) REQUIRE(world.files().remove(meta + name));
  });
  cluster.start(m3);
  CHECK(stops_with(cluster, m3, "ouro cluster replace"));
}

TEST_CASE("nodes of two foundings stay apart", "[founding]") {
  SimCluster cluster(8);
  REQUIRE(forms(cluster, 3));
  kill_all(cluster);
  for (const NodeId machine : {m2, m3}) {
    cluster.wipe(machine, true);
    cluster.start(machine);
  }
  REQUIRE(forms(cluster, 2));
  cluster.start(m1);
  cluster.scheduler().run_for(20s);
  CHECK(cluster.state(m1)->founding_id != cluster.state(m2)->founding_id);
  CHECK(cluster.group(m1).leader == raft::no_node);
  const auto read =
      sim::run(cluster.scheduler(), sim::outside, cluster.get(m1, {"b", "k"}, 2, 2s), 5s);
  REQUIRE((read && *read));
  CHECK_FALSE((**read).has_value());
}

TEST_CASE("a cluster without a founding id gets one when its level rises", "[founding]") {
  SimClusterOptions options;
  options.founded_at_level_1 = true;
  SimCluster cluster(9, options);
  REQUIRE(forms(cluster, 3));
  CHECK(cluster.state(m1)->feature_level == feature_level_base);
  const std::uint64_t founding = cluster.state(m1)->founding_id;
  CHECK(founding != 0);
  CHECK(cluster.state(m3)->founding_id == founding);
  kill_all(cluster);
  for (const NodeId machine : {m3, m2, m1}) cluster.start(machine);
  REQUIRE(forms(cluster, 3));
  for (const NodeId machine : {m1, m2, m3})
    CHECK(cluster.node(machine).identity().founding == founding);
  cluster.add();
  CHECK(forms(cluster, 4));
}

TEST_CASE("a node that is cut off while the level rises reconnects", "[founding]") {
  SimClusterOptions options;
  options.founded_at_level_1 = true;
  SimCluster cluster(10, options);
  REQUIRE(forms(cluster, 3));
  cluster.network().isolate(m3);
  cluster.scheduler().run_for(10s);
  REQUIRE(cluster.carry_out(m1, cluster::SetFeatureLevel{feature_level_max}, 5s));
  cluster.network().heal();
  CHECK(cluster.wait(30s, [&] { return cluster.state(m3)->feature_level == feature_level_max; }));
}

TEST_CASE("a joiner that is restarted with a corrected address comes up", "[founding]") {
  bool wrong = true;
  SimCluster cluster(11, stopped(1, [&](NodeId machine, NodeConfig& config) {
                       if (machine == m2 && wrong) config.host = "nowhere";
                     }));
  cluster.start(m1);
  REQUIRE(forms(cluster, 1));
  cluster.add();
  cluster.scheduler().run_for(10s);
  REQUIRE(cluster.state(m1)->members.at(m2).host == "nowhere");
  cluster.kill(m2);
  wrong = false;
  cluster.start(m2);
  CHECK(forms(cluster, 2));
}

TEST_CASE("a node that founded alone refuses a join list of another cluster", "[founding]") {
  bool join = false;
  SimCluster cluster(12, stopped(2, [&](NodeId machine, NodeConfig& config) {
                       std::erase_if(config.founding->nodes,
                                     [&](const cluster::Node& node) { return node.id != machine; });
                       config.founding->cluster = 0;
                       if (!join) return;
                       config.founding.reset();
                       config.seeds = {{"m1", 7170}};
                     }));
  cluster.start(m1);
  cluster.start(m2);
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 2; }));
  cluster.kill(m2);
  join = true;
  cluster.start(m2);
  CHECK(stops_with(cluster, m2, "another cluster"));
  join = false;
  cluster.start(m2);
  CHECK(cluster.wait(30s, [&] { return cluster.ready(m2); }));
}

TEST_CASE("a copy of the only voter stops before it serves, and stays stopped", "[founding]") {
  SimCluster cluster(13, SimClusterOptions{2, 2});
  REQUIRE(forms(cluster, 2));
  const NodeId voter = cluster.group(m1).configuration.voters.at(0);
  const NodeId copy = cluster.add_machine();
  cluster.kill(voter);
  cluster.copy_disk(voter, copy);
  cluster.start(voter);
  REQUIRE(forms(cluster, 2));
  cluster.scheduler().run_for(1s);
  for (int start = 0; start < 3; ++start) {
    cluster.start(copy);
    CHECK(stops_with(cluster, copy, "is already running"));
    kill_all(cluster);
  }
}

NodeDescription candidate(const std::string& host, std::uint32_t level) {
  NodeDescription node;
  node.registration = {level, level, 0, host, 7070, 7170, {1, level}};
  return node;
}

TEST_CASE("a founding takes the highest level that all founders support", "[founding]") {
  NodeConfig config;
  config.bootstrap_expect = 2;
  SeededRandom random(1);
  const auto founding = make_founding(config, {candidate("b", 9), candidate("a", 8)}, random);
  REQUIRE(founding);
  CHECK(founding->feature_level == 8);
  CHECK(founding->founders.at(0).member.host == "a");
  CHECK_FALSE(make_founding(config, {candidate("b", 9), candidate("127.0.0.1", 8)}, random));
}

TEST_CASE("an acceptor keeps its promise and reports what it accepted", "[founding]") {
  NodeConfig config;
  SeededRandom random(2);
  const cluster::Founding value = *make_founding(config, {candidate("a", 2)}, random);
  FoundingRecord record;
  record.instance = 2;
  CHECK(cast_vote(record, {2, 0, {2, 9}, {}}).granted);
  CHECK_FALSE(cast_vote(record, {2, 0, {2, 8}, value}).granted);
  CHECK_FALSE(cast_vote(record, {3, 0, {2, 9}, value}).granted);
  const Message accept = encode_ballot({2, 0, {2, 9}, value});
  CHECK(cast_vote(record, *decode_ballot(accept)).granted);
  CHECK(record.accepted_as() == NodeId(1));
  const Vote later = *decode_vote(encode_vote(cast_vote(record, {2, 0, {3, 1}, {}})));
  CHECK(later.accepted.value().founding_id == value.founding_id);
  record.cluster_seen = true;
  CHECK_FALSE(cast_vote(record, {2, 0, {4, 1}, {}}).granted);
  for (std::size_t size = 0; size < accept.meta.size(); ++size)
    CHECK_FALSE(decode_ballot({accept.kind, accept.meta.substr(0, size), {}}));
}

}  // namespace
}  // namespace ouro::node::founding_test
