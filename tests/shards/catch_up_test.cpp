// Replicas that were down catch up from the log on disk, in the simulator.
#include "strong/host/log_retention.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::strong::catch_up_test {

using namespace std::chrono_literals;

constexpr std::size_t row_bytes = 2000;
constexpr std::size_t missed_rows = 50;  // several times the log in memory

node::SimClusterOptions retaining(std::uint64_t bytes) {
  return {.configure = [bytes](NodeId, node::NodeConfig& config) {
    config.retained_log_bytes = bytes;
  }};
}

/// A shard of which one follower is down.
struct Absence {
  explicit Absence(std::uint64_t seed, const node::SimClusterOptions& options = retaining(1 << 20),
                   std::size_t rows = missed_rows)
      : cluster(seed, options) {
    cluster.sim.scheduler().run_for(1s);
    REQUIRE(cluster.create(1).has_value());
    write(rows, 'a');
    cluster.sim.scheduler().run_for(2s);  // until the shard is measured
    leader = cluster.leader();
    absent = cluster.any(leader);
    third = NodeId{6 - to_integer(leader) - to_integer(absent)};
    cluster.sim.kill(absent);
  }

  void write(std::size_t rows, char letter) {
    for (std::size_t row = 0; row < rows; ++row)
      cluster.put("row" + std::to_string(row), std::string(row_bytes, letter));
  }
  Report report(NodeId machine) {
    cluster.sim.scheduler().run_for(600ms);
    return cluster.sim.node(machine).shard_report();
  }
  void start(NodeId machine) {
    cluster.sim.start(machine);
    REQUIRE(cluster.sim.wait(30s, [&] { return cluster.sim.ready(machine); }));
  }
  HostCounters catch_up() {
    if (!cluster.sim.running(absent)) start(absent);
    REQUIRE(cluster.settle());
    return report(absent).counters;
  }
  /// Makes the returned replica the only one that can win an election, and reads its rows.
  void check_rows(char letter) {
    cluster.sim.kill(third);
    cluster.work(4s);
    cluster.put("latest", "x");
    cluster.sim.kill(leader);
    start(third);
    REQUIRE(cluster.leader() == absent);
    for (std::size_t row = 0; row < missed_rows; ++row)
      REQUIRE(cluster.get("row" + std::to_string(row)) == std::string(row_bytes, letter));
    cluster.check_counters();
  }

  ShardCluster cluster;
  NodeId leader{}, absent{}, third{};
};

TEST_CASE("the log is kept for the slowest member that it still reaches", "[catch-up]") {
  const std::vector<raft::Index> matches{90, 19, 40};
  CHECK(lowest_reachable_match(matches, 20, 80) == 19);
  CHECK(lowest_reachable_match(matches, 21, 80) == 40);
  CHECK(lowest_reachable_match(matches, 42, 80) == 80);
}

TEST_CASE("retention gives up the oldest entries beyond the larger of its limits", "[catch-up]") {
  LogRetention retention(250);
  for (const raft::Index end : {10U, 20U, 30U, 40U}) retention.add(end, 100);
  retention.advise({5, 400});
  CHECK(retention.keep_from() == 5);
  retention.advise({5, 0});
  CHECK(retention.keep_from() == 20);
  retention.trimmed(25);
  CHECK(retention.bytes() == 200);
}

TEST_CASE("a restarted follower fetches what it missed, and the log is then freed", "[catch-up]") {
  // Only half of the shard's size makes the limit large enough.
  Absence shard(1, retaining(1), 3 * missed_rows);
  shard.write(missed_rows, 'b');
  CHECK(shard.report(shard.third).retained_log_bytes > missed_rows * row_bytes / 2);
  const HostCounters fetched = shard.catch_up();
  CHECK(fetched.snapshot_bytes_received == 0);
  CHECK(fetched.log_bytes_received > missed_rows * row_bytes / 2);
  CHECK(fetched.log_bytes_received < missed_rows * row_bytes * 3 / 2);
  for (const NodeId machine : shard.cluster.sim.nodes())
    CHECK(shard.report(machine).retained_log_bytes == 0);
  shard.check_rows('b');
}

TEST_CASE("a follower that restarted and now leads still has the missed entries", "[catch-up]") {
  Absence shard(2);
  shard.write(missed_rows, 'b');
  shard.cluster.sim.kill(shard.leader);
  shard.cluster.sim.power_loss(shard.third, sim::CrashPolicy());
  shard.start(shard.third);
  shard.start(shard.absent);
  REQUIRE(shard.cluster.leader() == shard.third);
  shard.cluster.put("needs", "both");
  shard.start(shard.leader);
  CHECK(shard.catch_up().snapshot_bytes_received == 0);
  shard.check_rows('b');
}

TEST_CASE("a deposed leader's uncommitted entries are replaced from the log", "[catch-up]") {
  Absence shard(3);
  shard.cluster.sim.kill(shard.third);
  const Operation lost{Operation::Kind::put, "lost", SharedBytes("x")};
  REQUIRE(shard.cluster.execute(shard.leader, lost).has_error());
  shard.cluster.sim.kill(shard.leader);
  std::swap(shard.leader, shard.absent);
  shard.start(shard.leader);
  shard.start(shard.third);
  shard.cluster.leader();
  shard.write(missed_rows, 'b');
  CHECK(shard.catch_up().snapshot_bytes_received == 0);
  shard.check_rows('b');
  CHECK(shard.cluster.get("lost") == std::nullopt);
}

TEST_CASE("a follower gets a snapshot if it missed more than the log keeps", "[catch-up]") {
  Absence shard(4, retaining(1));
  shard.write(missed_rows, 'b');
  CHECK(shard.report(shard.third).retained_log_bytes == 0);
  CHECK(shard.catch_up().snapshots_received == 1);
  shard.check_rows('b');
}

TEST_CASE("a full disk gets the space of the retained log back", "[catch-up]") {
  Absence shard(6);
  SeededRandom random(6);
  for (int i = 0; i < 200; ++i) {
    std::string value;
    while (value.size() < row_bytes) value.push_back(static_cast<char>(random.next()));
    shard.cluster.put("overwritten", value);
  }
  const std::uint64_t retained = shard.report(shard.third).retained_log_bytes;
  REQUIRE(retained > 300'000);
  constexpr std::uint64_t large = std::uint64_t{1} << 40;
  sim::FileSystem& disk = shard.cluster.sim.machine(shard.third).disk();
  disk.set_capacity(large);
  disk.set_capacity(large - *disk.free_space("/") + 50'000);
  shard.cluster.work(10s);
  CHECK(*disk.free_space("/") > retained / 2);
  CHECK(shard.report(shard.third).retained_log_bytes < retained / 4);
  shard.cluster.put("room", "again");
}

TEST_CASE("a crash at any moment of a catch-up loses nothing", "[catch-up]") {
  for (std::uint64_t step = 0; step < 6; ++step) {
    CAPTURE(step);
    Absence shard(10 + step, retaining(1 << 20), 1);
    shard.write(missed_rows, 'b');
    node::SimCluster& nodes = shard.cluster.sim;
    const auto sent = [&] { return nodes.network().traffic(shard.leader, shard.absent).bytes; };
    const std::uint64_t until = sent() + (step + 1) * missed_rows * row_bytes / 7;
    nodes.start(shard.absent);
    REQUIRE(nodes.scheduler().run_until([&] { return sent() > until; }, 30s));
    const NodeId victim = step % 2 == 0 ? shard.absent : shard.leader;
    nodes.power_loss(victim, sim::CrashPolicy());
    shard.start(victim);
    CHECK(shard.catch_up().snapshot_bytes_received == 0);
    shard.check_rows('b');
  }
}

}  // namespace ouro::strong::catch_up_test
