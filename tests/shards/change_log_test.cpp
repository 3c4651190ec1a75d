// The change log on real replicas and engines: crashes, a doubling, value files and trimming.
#include "sim/run.hpp"
#include "strong/growth_status.hpp"
#include "strong/service.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::strong::change_log_test {

using namespace std::chrono_literals;

/// Reads until the bucket has been quiet for three seconds.
Task<Outcome<std::vector<Change>>> read_changes(Service& service, Clock& clock, Stamp from) {
  Target target{"s", clock.now() + 10s};
  Watch watch{.values = true, .old = true, .from = from};
  const auto feed = co_await service.watch(std::move(target), std::move(watch));
  if (!feed) co_return feed.error();
  std::vector<Change> all;
  for (Instant until = clock.now() + 3s; clock.now() < until;) {
    const auto changes = co_await (*feed)->next(until);
    if (!changes) co_return changes.error();
    if (!changes->empty()) until = clock.now() + 3s;
    all.insert(all.end(), changes->begin(), changes->end());
  }
  co_return all;
}

struct HistoryCluster : ShardCluster {
  explicit HistoryCluster(std::uint64_t seed) : ShardCluster(seed, {.random_value_files = true}) {
    REQUIRE(create(1).has_value());
    configure(1, 0);
  }

  void configure(unsigned shard_count, std::uint32_t history_mib) {
    cluster::SetBucket set{"s", {}};
    set.properties.conflicts = cluster::Conflicts::strong;
    set.properties.shards = shard_count;
    set.properties.watch = set.properties.old_values = true;
    set.properties.history_seconds = 3600;
    set.properties.history_mib = history_mib;
    REQUIRE(sim.carry_out(any(), set, 20s).has_value());
    sim.scheduler().run_for(2s);
  }

  ShardHistory history(std::uint32_t shard) {
    const NodeId at = any();
    sim::SimWorld& world = sim.machine(at).world();
    const Target target{"s", world.loop(0).clock().now() + 10s};
    const auto all =
        sim::run(sim.scheduler(), world.life(), sim.node(at).strong(0).history(target), 20s);
    REQUIRE((all && *all));
    return all.value()->at(shard);
  }

  Outcome<std::vector<Change>> changes_from(Stamp from) {
    const NodeId at = any();
    sim::SimWorld& world = sim.machine(at).world();
    return sim::run(sim.scheduler(), world.life(),
                    read_changes(sim.node(at).strong(0), world.loop(0).clock(), from), 60s)
        .value();
  }

  void grow(unsigned shard_count) {
    configure(shard_count, 0);
    for (int second = 0; second < 90 && growth_status(shards(), shard_count); ++second)
      sim.scheduler().run_for(1s);
    REQUIRE(shards().size() == shard_count);
  }

  void await_lead(unsigned shard, bool leads) {
    constexpr Stamp minute = 60'000'000;
    for (int second = 0; (history(shard).clock_lead > minute) != leads; ++second) {
      REQUIRE(second < 600);
      sim.scheduler().run_for(1s);
    }
  }

  /// Leaves two shards that split while their clocks were ahead. Only `shard` has reset its clock.
  void split_and_reset(unsigned shard) {
    for (const NodeId node : sim.serving()) sim.machine(node).wall().jump(1h);
    sim.scheduler().run_for(3min);
    grow(2);
    sim.scheduler().run_for(30s);
    REQUIRE(leader(0) != leader(1));
    for (const NodeId node : sim.serving()) sim.machine(node).wall().jump(-1h);
    await_lead(shard, true);
    sim.scheduler().run_for(90s);
    restart_leader(1 - shard);  // the next one waits again
    await_lead(shard, false);
    REQUIRE(history(1 - shard).clock_lead != 0);
  }

  std::string_view failure_from(Stamp from) {
    const Outcome<std::vector<Change>> changes = changes_from(from);
    return changes ? "none" : name(changes.error().code);
  }

  void restart_leader(unsigned shard = 0) {
    const NodeId victim = leader(shard);
    sim.kill(victim);
    work(2s);
    sim.start(victim);
    REQUIRE(work(30s, [&] { return sim.ready(victim); }));
  }
};

void check_old_values(std::uint64_t seed) {
  CAPTURE(seed);
  HistoryCluster cluster(seed);
  const Stamp from = cluster.history(0).oldest;
  for (const unsigned shards : {2U, 4U}) {
    cluster.put("large", std::string(std::size_t{50'000} * shards, 'x'));
    cluster.work(1s);
    cluster.configure(shards, 0);
    cluster.restart_leader();
    for (int second = 0; second < 90 && growth_status(cluster.shards(), shards); ++second)
      cluster.work(1s);
  }
  REQUIRE(cluster.shards().size() == 4);
  cluster.work(1s);
  cluster.check_counters();
  const Outcome<std::vector<Change>> changes = cluster.changes_from(from);
  REQUIRE(changes.has_value());
  CHECK(changes->size() >= cluster.acknowledged());
  std::map<std::string, std::string> mirror;
  std::map<std::string, Stamp> stamps;
  for (const Change& change : *changes) {
    CHECK(std::exchange(stamps[change.key], change.stamp) < change.stamp);
    CHECK(mirror[change.key] == std::string(change.old.value_or(OldValue()).value.bytes.view()));
    mirror[change.key] = change.value.value().bytes.view();
  }
  for (const auto& [key, value] : mirror) CHECK(cluster.get(key).value() == value);
}

TEST_CASE("each old value is the previous new one, across kills and two doublings", "[history]") {
  for (const std::uint64_t seed : Seeds(3, 1)) check_old_values(seed);
}

TEST_CASE("a trimmed log is complete from its oldest time on, also for the next leader",
          "[history]") {
  HistoryCluster cluster(2);
  cluster.configure(1, 1);
  for (char letter = 'a'; letter < 'm'; ++letter)
    cluster.put("large", std::string(100'000, letter));
  cluster.restart_leader();
  cluster.check_counters();
  const ShardHistory kept = cluster.history(0);
  CHECK(kept.is_short);
  CHECK(kept.bytes <= std::uint64_t{1} << 20);
  CHECK(cluster.changes_from(kept.oldest - 1).error().code == FailureCode::cursor_too_old);
  const Outcome<std::vector<Change>> changes = cluster.changes_from(kept.oldest);
  REQUIRE(changes.has_value());
  CHECK(changes->size() == kept.last + 1 - kept.first);
}

TEST_CASE("a time is rejected if a reset of the parent's clock hides a child", "[history]") {
  HistoryCluster cluster(3);
  cluster.split_and_reset(0);
  const Stamp from = cluster.history(0).oldest;
  CHECK(cluster.failure_from(from) == "cursor_too_old");
  cluster.grow(4);  // the parent has a marker again, but that of another child
  CHECK(cluster.failure_from(from) == "cursor_too_old");
  CHECK(cluster.history(1).clock_lead != 0);
}

TEST_CASE("a time is rejected if a child would be read before its parent's marker", "[history]") {
  HistoryCluster cluster(3);
  cluster.split_and_reset(1);
  const Stamp from = cluster.history(1).oldest;
  CHECK(cluster.failure_from(from) == "cursor_too_old");
  cluster.grow(4);  // the parent has an unborn child too
  CHECK(cluster.failure_from(from) == "cursor_too_old");
  CHECK(cluster.history(0).clock_lead != 0);
}

}  // namespace ouro::strong::change_log_test
