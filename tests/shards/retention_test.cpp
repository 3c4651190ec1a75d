// Which change logs yield disk space: the rule, and whole nodes that follow it.
#include "cluster/log_limits.hpp"
#include "sim/run.hpp"
#include "strong/service.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::retention_test {

using namespace std::chrono_literals;
using cluster::DiskRoom;
using Logs = std::map<cluster::LogId, cluster::LogUsage>;

constexpr std::uint64_t mib = 1 << 20;
constexpr NodeId n1{1}, n2{2}, n3{3};
constexpr DiskRoom roomy{false, mib}, low{false, 0}, full{true, 0}, full_without_report{true};

cluster::LogUsage log_of(std::uint64_t bytes, std::uint64_t quota, bool out_of_space = false) {
  return {bytes, quota, {n1, n2, n3}, out_of_space};
}

/// What each log keeps, in MiB.
std::string kept(const Logs& logs, const std::map<NodeId, DiskRoom>& disks) {
  cluster::LogLimits limits = limit_logs(logs, disks);
  std::string sizes;
  for (const auto& [id, log] : logs) {
    const std::uint64_t limit =
        log.out_of_space ? limits.logs[id].when_full : limits.logs[id].when_low;
    sizes += (sizes.empty() ? "" : " ") + (limit < log.bytes ? std::to_string(limit / mib) : "all");
  }
  return sizes;
}

TEST_CASE("a majority of low disks trims the log that most exceeds its quota") {
  const Logs logs{{{1}, log_of(100 * mib, 5 * mib)},
                  {{2}, log_of(200 * mib, 150 * mib)},
                  {{3}, log_of(900 * mib, 0)},
                  {{4}, log_of(mib, UINT64_MAX)}};
  CHECK(kept(logs, {{n1, low}, {n2, full}, {n3, roomy}}) == "92 all all all");
  CHECK(kept(logs, {{n1, full}, {n2, roomy}, {n3, roomy}}) == "all all all all");
  CHECK(kept(logs, {{n1, low}, {n2, roomy}}) == "all all all all");
  CHECK(kept({{{1}, log_of(5 * mib, 5 * mib)}}, {{n1, low}, {n2, low}}) == "all");
}

TEST_CASE("a full disk trims the largest shards of the largest bucket") {
  const Logs logs{{{1, 0}, log_of(50 * mib, 0, true)},
                  {{1, 1}, log_of(50 * mib, 0, true)},
                  {{1, 2}, log_of(mib, 0, true)},
                  {{2}, log_of(60 * mib, 0, true)}};
  CHECK(kept(logs, {{n1, full}}) == "46 46 all all");
  CHECK(kept(logs, {{n1, full_without_report}}) == "46 46 all all");
}

TEST_CASE("a log that has room elsewhere does not shield the next largest") {
  CHECK(kept({{{1}, log_of(90 * mib, 0)}, {{2}, log_of(8 * mib, 0, true)}}, {{n1, full}}) ==
        "all 4");
}

TEST_CASE("eventual history competes with shards on its own disk only") {
  const Logs logs{{{1}, log_of(8 * mib, 0, true)}, {{2, 0, n1}, log_of(40 * mib, 0, true)}};
  CHECK(kept(logs, {{n1, full}}) == "all 32");
  CHECK(kept(logs, {{n2, full}}) == "4 all");
}

TEST_CASE("small logs are spared unless they add up") {
  Logs logs{{{1}, log_of(mib - 1, 0, true)}};
  CHECK(kept(logs, {{n1, full}}) == "all");
  logs[{2}] = logs[{1}];
  CHECK(kept(logs, {{n1, full}}) == "0 0");
}

/// A shard with 6 MB of history, on nodes with a reserve of 8 MiB.
struct LongHistory : ShardCluster {
  static void configure(NodeId, node::NodeConfig& config) {
    config.memory_bytes = 64 * mib;
    config.memtable_bytes = 4 * mib;
  }

  explicit LongHistory(std::uint64_t quota = 0) : ShardCluster(1, {.configure = configure}) {
    REQUIRE(create(1).has_value());
    cluster::SetBucket set{"s", {}};
    set.properties.conflicts = cluster::Conflicts::strong;
    set.properties.shards = 1;
    set.properties.watch = set.properties.old_values = true;
    set.properties.history_seconds = 3600;
    set.properties.quota = quota;
    REQUIRE(sim.carry_out(any(), set, 20s).has_value());
    sim.scheduler().run_for(2s);
    SeededRandom random(1);
    for (int count = 0; count < 12; ++count) {
      std::string value(250'000, ' ');
      for (char& byte : value) byte = static_cast<char>(random.next());
      put("k", std::move(value));
    }
    sim.scheduler().run_for(20s);
    first = leader();
    std::erase(followers, first);
  }

  void leave_free(NodeId machine, std::uint64_t bytes = 7 * mib) {
    auto& disk = sim.machine(machine).disk();
    disk.set_capacity(UINT64_MAX - *disk.free_space("/data0") + bytes);
  }

  ShardHistory history_after(Duration time) {
    sim.scheduler().run_for(time);
    sim::SimWorld& world = sim.machine(first).world();
    const Target target{"s", world.loop(0).clock().now() + 10s};
    const auto all =
        sim::run(sim.scheduler(), world.life(), sim.node(first).strong(0).history(target), 20s);
    REQUIRE((all && *all));
    return all.value()->at(0);
  }

  NodeId first{};
  std::vector<NodeId> followers{n1, n2, n3};
};

TEST_CASE("a full leader hands over and trims nothing") {
  LongHistory scene(mib);
  scene.leave_free(scene.first, 3 * mib);
  CHECK(!scene.history_after(8s).is_short);
  CHECK(scene.leader() != scene.first);
}

TEST_CASE("a shard without a majority that has room trims its log until it can write") {
  LongHistory scene;
  scene.leave_free(scene.followers[0]);
  SECTION("two full") { scene.leave_free(scene.followers[1]); }
  SECTION("one full and one dead") { scene.sim.kill(scene.followers[1]); }
  SECTION("all full") {
    scene.leave_free(scene.followers[1]);
    scene.leave_free(scene.first);
  }
  CHECK(scene.history_after(20s).is_short);
  CHECK(scene.execute(scene.first, {Operation::Kind::put, "new", SharedBytes("v")}).has_value());
}

TEST_CASE("a leader with room trims to the quota once its followers are low") {
  LongHistory scene(2 * mib);
  scene.leave_free(scene.followers[0], 30 * mib);
  CHECK(!scene.history_after(5s).is_short);
  scene.leave_free(scene.followers[1], 30 * mib);
  const std::uint64_t bytes = scene.history_after(10s).bytes;
  CHECK(bytes <= 2 * mib);
  CHECK(bytes > mib);
}

}  // namespace ouro::strong::retention_test
