// What an operator relies on while nodes restart, disks fill up and shards move, in the simulator.
#include "node/strong/startup_wait.hpp"
#include "sim/run.hpp"
#include "tests/shards/must.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::operations_test {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr std::uint64_t mib = std::uint64_t{1} << 20;

HttpResponse ask(ShardCluster& cluster, NodeId at, const std::string& target,
                 const json& body = {}) {
  sim::SimWorld& world = cluster.sim.machine(at).world();
  HttpRequest request;
  request.head.method = body.is_null() ? HttpMethod::get : HttpMethod::post;
  request.head.target = target;
  request.body = SharedBytes(body.is_null() ? std::string() : body.dump());
  request.received = world.loop(0).clock().now();
  auto response = sim::run(cluster.sim.scheduler(), world.life(),
                           cluster.sim.node(at).http(0).answer(request), 120s);
  REQUIRE(response.has_value());
  return std::move(response).value_or(HttpResponse());
}

json document(ShardCluster& cluster, NodeId at, const std::string& target, const json& body = {}) {
  const HttpResponse response = ask(cluster, at, target, body);
  CAPTURE(target, response.body.view());
  REQUIRE(response.status == 200);
  return json::parse(response.body.view());
}

bool becomes_ready(ShardCluster& cluster, NodeId machine, Duration time) {
  const Instant end = cluster.sim.scheduler().now() + time;
  for (; cluster.sim.scheduler().now() < end; cluster.sim.scheduler().run_for(50ms))
    if (cluster.sim.ready(machine) && ask(cluster, machine, "/readyz").status == 200) return true;
  return false;
}

std::string name_of(NodeId founder) { return "n" + std::to_string(to_integer(founder)); }

NodeId third(NodeId one, NodeId other) { return NodeId{6 - to_integer(one) - to_integer(other)}; }

/// Incompressible.
std::string noise(std::uint64_t seed, std::size_t size) {
  SeededRandom random(seed);
  std::string value;
  while (value.size() < size) {
    const std::uint64_t word = random.next();
    for (unsigned shift = 0; shift < 64; shift += 8) value += static_cast<char>(word >> shift);
  }
  return value;
}

void put_rows(ShardCluster& cluster, unsigned count, std::size_t size) {
  for (unsigned i = 0; i < count; ++i) cluster.put("row" + std::to_string(i), noise(i, size));
}

void delete_rows(ShardCluster& cluster, unsigned count) {
  for (unsigned i = 0; i < count; ++i) {
    const Operation remove{Operation::Kind::remove, "row" + std::to_string(i)};
    REQUIRE(cluster.execute(cluster.any(), remove).has_value());
  }
}

/// A follower has missed 200 KB, which take it 20 seconds to fetch.
struct MissedWrites {
  static void configure(NodeId, node::NodeConfig& config) {
    config.transfer_bytes_per_second = 10'000;
    config.scrub_bytes_per_second = 0;  // it would share that rate
  }
  explicit MissedWrites(std::uint64_t seed) : cluster(seed, {.configure = configure}) {
    REQUIRE(cluster.create(1).has_value());
    leader = cluster.leader();
    behind = cluster.any(leader);
    cluster.sim.kill(behind);
    put_rows(cluster, 100, 2000);
  }

  ShardCluster cluster;
  NodeId leader{}, behind{};
};

TEST_CASE("a restarted node is ready only once its replica can acknowledge writes") {
  MissedWrites scene(40);
  ShardCluster& cluster = scene.cluster;
  cluster.sim.start(scene.behind);
  CHECK_FALSE(becomes_ready(cluster, scene.behind, 15s));
  CHECK(ask(cluster, scene.behind, "/readyz").body.view().contains("shard 0 of bucket s"));
  REQUIRE(becomes_ready(cluster, scene.behind, 40s));
  cluster.sim.kill(third(scene.leader, scene.behind));
  const Instant killed = cluster.sim.scheduler().now();
  cluster.put("key", "value");
  CHECK(cluster.sim.scheduler().now() - killed < 1s);
}

TEST_CASE("a shard without a leader does not keep a restarted node unready") {
  MissedWrites scene(41);
  ShardCluster& cluster = scene.cluster;
  cluster.sim.start(scene.behind);
  CHECK_FALSE(becomes_ready(cluster, scene.behind, 5s));
  cluster.sim.kill(scene.leader);
  cluster.sim.kill(third(scene.leader, scene.behind));
  CHECK(becomes_ready(cluster, scene.behind, 10s));
}

TEST_CASE("a replica that was reset without a leader is not ready before it votes", "[reset]") {
  MissedWrites scene(43);
  ShardCluster& cluster = scene.cluster;
  const NodeId away = third(scene.leader, scene.behind);
  cluster.sim.kill(away);
  cluster.sim.machine(scene.behind).disk().exchange_directories("/data0/strong", "/data0/hidden");
  cluster.sim.start(scene.behind);
  CHECK(becomes_ready(cluster, scene.behind, 15s));
  cluster.sim.scheduler().run_for(2min);
  CHECK(becomes_ready(cluster, scene.behind, 1s));
  cluster.sim.start(away);
  REQUIRE(becomes_ready(cluster, away, 30s));
  CHECK_FALSE(becomes_ready(cluster, scene.behind, 10s));
  REQUIRE(becomes_ready(cluster, scene.behind, 60s));
  cluster.sim.kill(scene.leader);
  cluster.sim.scheduler().run_for(3s);
  cluster.put("key", "value");
}

TEST_CASE("only a reset replica of a shard that was leaderless takes readiness back", "[reset]") {
  const Instant start{100s};
  Report report{.replicas = {{.bucket = "s", .shard = 0, .forgot = true},
                             {.bucket = "s", .shard = 1},
                             {.bucket = "new", .shard = 0, .forgot = true}}};
  node::StartupWait wait(start);
  CHECK_FALSE(wait.look({{"s", 0, 3s}, {"s", 1, 3s}}, report, start + 3s).has_value());
  CHECK_FALSE(wait.look({{"s", 0, 4s}, {"s", 1}, {"new", 0}}, report, start + 4s).has_value());
  report.replicas[0].forgot = false;  // it was admitted, and does not vote yet
  CHECK(wait.look({{"s", 0}}, report, start + 5s).has_value());
  CHECK_FALSE(wait.is_over());
  CHECK_FALSE(wait.look({{"new", 0}}, report, start + 6s).has_value());
  CHECK(wait.is_over());
}

TEST_CASE("a replica that cannot catch up does not keep its node unready") {
  const Instant start{100s};
  const std::vector<ShardLag> lags{{"s", 0}};
  Report report;
  node::StartupWait wait(start);
  SECTION("nothing arrives") {
    CHECK(wait.look(lags, report, start + 59s).has_value());
    CHECK_FALSE(wait.look(lags, report, start + 60s).has_value());
  }
  SECTION("its snapshot never ends") {
    ++report.counters.snapshot_bytes_received;
    CHECK(wait.look(lags, report, start + 59min).has_value());
    ++report.counters.snapshot_bytes_received;
    CHECK_FALSE(wait.look(lags, report, start + 60min).has_value());
  }
  SECTION("it has stopped") {
    report.replicas.push_back({.bucket = "s", .problem = "an I/O error"});
    CHECK_FALSE(wait.look(lags, report, start).has_value());
  }
}

TEST_CASE("a sync of hints waits for the node's shard replicas") {
  MissedWrites scene(42);
  ShardCluster& cluster = scene.cluster;
  cluster.sim.start(scene.behind);
  cluster.sim.scheduler().run_for(5s);
  json sync{{"target", name_of(scene.behind)}, {"timeout_ms", 5000}};
  const HttpResponse early = ask(cluster, scene.leader, "/v1/hints/sync", sync);
  CHECK(early.status == 504);
  CHECK(early.body.view().contains("shard 0 of bucket s"));
  sync["timeout_ms"] = 60000;
  CHECK(document(cluster, scene.leader, "/v1/hints/sync", sync)["synced"] == true);
  CHECK(cluster.shards().at(0).lagging.empty());
}

TEST_CASE("the status and the advice name a voter that is down or behind") {
  MissedWrites scene(43);
  ShardCluster& cluster = scene.cluster;
  const std::string name = name_of(scene.behind);
  const auto shard = [&] { return document(cluster, scene.leader, "/v1/shards/s")["shards"][0]; };
  cluster.work(8s);
  CHECK(shard()["lagging"] == json::array({name}));
  cluster.sim.start(scene.behind);
  cluster.work(5s);
  CHECK(shard()["lagging"] == json::array({name}));
  CHECK(shard()["state"] == "ok");
  const std::string advice = document(cluster, scene.leader, "/v1/overview")["advice"].dump();
  CAPTURE(advice);
  CHECK(advice.contains('"' + name + " is down or behind in shard 0"));
  REQUIRE(cluster.settle());
  CHECK(shard()["lagging"].empty());
}

/// A shard of 6 MB, on nodes with a reserve of 8 MiB.
struct SmallDisks {
  static constexpr unsigned rows = 24;
  static constexpr std::size_t row_size = 250'000;

  static void configure(NodeId, node::NodeConfig& config) {
    config.memory_bytes = 64 * mib;
    config.memtable_bytes = 4 * mib;
  }
  explicit SmallDisks(std::uint64_t seed) : cluster(seed, {.configure = configure}) {
    REQUIRE(cluster.create(1).has_value());
    put_rows(cluster, rows, row_size);
    cluster.sim.scheduler().run_for(20s);
    leader = cluster.leader();
  }

  std::uint64_t free_space(NodeId machine) {
    return must(cluster.sim.machine(machine).disk().free_space("/data0"));
  }
  void fill(NodeId machine) {
    const std::uint64_t used = UINT64_MAX - free_space(machine);
    cluster.sim.machine(machine).disk().set_capacity(used + 8 * mib - 100'000);
  }
  Outcome<TxnResult> grow(unsigned number) {
    const SharedBytes value(noise(100 + number, row_size));
    return cluster.execute(leader, {Operation::Kind::put, "row" + std::to_string(number), value});
  }

  ShardCluster cluster;
  NodeId leader{};
};

TEST_CASE("deletes succeed and free space while a majority of the disks is full") {
  for (const unsigned scenario : {0U, 1U, 2U}) {
    CAPTURE(scenario);
    SmallDisks scene(50 + scenario);
    ShardCluster& cluster = scene.cluster;
    const NodeId first = cluster.any(scene.leader), second = third(scene.leader, first);
    scene.fill(first);
    if (scenario == 2)
      cluster.sim.kill(second);
    else
      scene.fill(second);
    if (scenario == 1) scene.fill(scene.leader);
    cluster.sim.scheduler().run_for(4s);

    const Outcome<TxnResult> rejected = scene.grow(SmallDisks::rows);
    REQUIRE(rejected.has_error());
    CHECK(rejected.error().code == FailureCode::no_space);
    CHECK_FALSE(rejected.error().indeterminate);
    delete_rows(cluster, SmallDisks::rows);
    CHECK(cluster.sim.wait(60s, [&] { return scene.free_space(first) > 11 * mib; }));
    cluster.sim.scheduler().run_for(5s);
    CHECK(scene.grow(0).has_value());
  }
}

TEST_CASE("shards treat a disk as full once the node's reserve is reached") {
  // The memory limits the memtable of `strong` to 2 MiB and that of `data` to 8 MiB.
  const auto configure = [](NodeId, node::NodeConfig& config) {
    config.memory_bytes = config.memtable_bytes = 64 * mib;
  };
  ShardCluster cluster(54, {.nodes = 1, .configure = configure});
  REQUIRE(cluster.create(1).has_value());
  put_rows(cluster, 1, 1000);
  cluster.sim.machine(NodeId(1)).disk().set_capacity(12 * mib);
  cluster.sim.scheduler().run_for(2s);
  const auto rejected = cluster.execute(NodeId(1), {Operation::Kind::put, "key", SharedBytes("v")});
  REQUIRE(rejected.has_error());
  CHECK(rejected.error().code == FailureCode::no_space);
  delete_rows(cluster, 1);
}

TEST_CASE("one full disk stops no write, and deletes free it although it has fallen behind") {
  SmallDisks scene(55);
  ShardCluster& cluster = scene.cluster;
  const NodeId full = cluster.any(scene.leader);
  scene.fill(full);
  cluster.sim.scheduler().run_for(2s);
  constexpr unsigned rows = SmallDisks::rows + 12;
  for (unsigned i = SmallDisks::rows; i < rows; ++i) REQUIRE(scene.grow(i).has_value());
  cluster.sim.scheduler().run_for(20s);
  // Discarding its rows would not help while the shard is larger than they are.
  CHECK_FALSE(cluster.sim.node(full).shard_report().replicas.at(0).forgot);
  CHECK(cluster.shards().at(0).lagging == std::vector{full});

  delete_rows(cluster, rows - 1);
  CHECK(cluster.sim.wait(60s, [&] { return scene.free_space(full) > 10 * mib; }));
  REQUIRE(cluster.settle());
  CHECK(cluster.shards().at(0).voters.size() == 3);
  cluster.sim.kill(third(scene.leader, full));
  CHECK(cluster.get("row" + std::to_string(rows - 1)).has_value());
  cluster.check_counters();
}

TEST_CASE("a moving shard is planned, shown, and paced by the receiver's current limit") {
  const auto slow_receiver = [](NodeId machine, node::NodeConfig& config) {
    if (machine != NodeId(1)) config.transfer_bytes_per_second = 4000;
    config.scrub_bytes_per_second = 0;
  };
  ShardCluster cluster(60, {.nodes = 1, .configure = slow_receiver});
  const NodeId old{1};
  REQUIRE(cluster.create(1, 1).has_value());
  put_rows(cluster, 200, 2000);
  const NodeId machine = cluster.sim.add();
  REQUIRE(cluster.sim.wait(30s, [&] { return cluster.sim.ready(machine); }));
  const NodeId newcomer = cluster.sim.id_of(machine);
  REQUIRE(cluster.sim.carry_out(old, cluster::StageReplace{old, newcomer}, 10s).has_value());
  cluster.sim.scheduler().run_for(5s);

  const json planned = document(cluster, old, "/v1/cluster/plan", json::object())["shard_moves"];
  REQUIRE(planned.size() == 1);
  CHECK(planned[0]["bucket"] == "s");
  CHECK(planned[0]["from"] == json::array({"n1"}));
  CHECK(planned[0]["bytes"] > 400'000);

  cluster.commit_plan();
  cluster.sim.scheduler().run_for(60s);
  const json status = document(cluster, old, "/v1/cluster");
  REQUIRE(status["change"]["phases"]["after"] == status["change"]["arcs"]);
  CHECK(status["change"]["waits_for_shards"] == 1);
  CHECK(status["change"]["waits_for"].empty());
  CHECK(status["shard_moves"][0]["to"] == planned[0]["to"]);
  CHECK(document(cluster, old, "/v1/transfers")["shard_moves"][0]["to"] == planned[0]["to"]);
  const json stream = document(cluster, old, "/v1/transfers/incoming")["nodes"][1]["shards"][0];
  CHECK(stream["source"] == "n1");
  CHECK(stream["bytes"] > 0);
  CHECK(stream["bytes"] < 4000 * 65);

  Task<void> reload = cluster.sim.node(machine).change(node::NodeConfig());
  const auto reloaded = sim::run(
      cluster.sim.scheduler(), cluster.sim.machine(machine).world().life(), std::move(reload), 10s);
  REQUIRE(reloaded);
  CHECK(cluster.sim.wait(15s, [&] { return !cluster.sim.state(machine)->change; }));
}

TEST_CASE("what-if names the shards that would move or lose their majority") {
  ShardCluster cluster(61);
  REQUIRE(cluster.create(4).has_value());
  const auto what_if = [&](const json& question) {
    return document(cluster, NodeId(1), "/v1/ring/what-if", question);
  };
  const json one = what_if({{"down", json::array({"n1"})}});
  CHECK(one["weakened_shards"] == 4);
  CHECK(one["unavailable_shards"].empty());
  CHECK(what_if({{"down", json::array({"n1", "n2"})}})["unavailable_shards"].size() == 4);
  const json moves = what_if({{"leave", json::array({"n3"})}})["shard_moves"];
  REQUIRE(moves.size() == 4);
  CHECK(moves[3]["from"] == json::array({"n3"}));
}

}  // namespace ouro::strong::operations_test
