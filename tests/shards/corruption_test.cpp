// Shards with corrupt values and table blocks, alone and in pairs of faults, in the simulator.
#include "base/coding.hpp"
#include "engine/maintenance.hpp"
#include "sim/run.hpp"
#include "strong/host/shard_format.hpp"
#include "strong/service.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::corruption_test {

using namespace std::chrono_literals;

/// Keys below this number are in files once fill() has returned.
constexpr unsigned flushed_keys = 15;

std::string large(std::uint64_t number) { return "large" + std::to_string(number); }
std::string small(std::uint64_t number) { return "small" + std::to_string(number); }

/// One shard, whose large values are in value files and whose small ones are in table blocks.
struct Shard {
  explicit Shard(std::uint64_t seed, unsigned count = 3)
      : cluster(seed, {.nodes = count, .n = count, .scrub = node::frequent_scrubs}), random(seed) {
    REQUIRE(cluster.create(1, count).has_value());
    cluster.work(1s);
    fill();
    nodes = cluster.sim.nodes();
    std::iter_swap(nodes.begin(), std::ranges::find(nodes, cluster.leader()));
  }

  void put(const std::string& key, std::size_t size) {
    std::string value;
    while (value.size() < size) put_fixed(value, random.next());
    cluster.put(key, model[key] = value);
  }
  void fill() {
    for (unsigned i = 0; i < 3 * flushed_keys; ++i) {
      put(large(i), 2000);
      put(small(i), 400);
    }
    cluster.sim.scheduler().run_for(1s);
  }

  /// Flips a byte of the key's value in the table `rows`, which a table file's properties name.
  /// With `in_footer`, it flips the end of that file instead.
  void corrupt(NodeId machine, const std::string& key, bool in_footer = false) {
    const node::DiskProbe probe{cluster.sim, machine};
    const bool in_block = key.starts_with("small");
    unsigned flipped = 0;
    for (const std::string& path : probe.files("/data0/strong", in_block ? ".sst" : ".val")) {
      const std::string bytes = probe.disk().bytes(path);
      const std::size_t at = bytes.find(model.at(key).substr(100, 16));
      if (at == std::string::npos || (in_block && !bytes.contains("rows"))) continue;
      probe.disk().flip(path, in_footer ? bytes.size() - 1 : at);
      ++flipped;
    }
    REQUIRE(flipped > 0);
  }

  Outcome<Listing> list(const List& request) {
    sim::SimWorld& world = cluster.sim.machine(nodes[0]).world();
    auto task =
        cluster.sim.node(nodes[0]).strong(0).list({"s", world.loop(0).clock().now() + 5s}, request);
    auto page = sim::run(cluster.sim.scheduler(), world.life(), std::move(task), 60s);
    REQUIRE(page.has_value());
    return *std::move(page);
  }

  bool reports(NodeId machine, bool ReplicaReport::*flag) {
    return cluster.sim.running(machine) && cluster.sim.ready(machine) &&
           std::ranges::any_of(cluster.sim.node(machine).shard_report().replicas, flag);
  }
  engine::Db* database(NodeId machine) {
    if (!cluster.sim.ready(machine)) return nullptr;
    // Reads are not const, but change nothing.
    return const_cast<engine::Db*>(cluster.sim.node(machine).shard_report().database);
  }
  bool is_damaged(NodeId machine) {
    engine::Db* const db = database(machine);
    return db == nullptr || !engine::maintenance(*db).health().damaged.empty();
  }

  /// Whether the machine's own files have every value once, and no corruption.
  bool is_sound(NodeId machine) {
    if (is_damaged(machine) || reports(machine, &ReplicaReport::incomplete)) return false;
    const std::size_t prefix_size = slot_prefix({}, 0).size() + 1;
    const auto rows = database(machine)->scan(shard_rows_table, {}, {.fill_cache = false});
    std::size_t equal = 0;
    for (rows->seek_to_first(); rows->valid(); rows->next()) {
      const auto wanted = model.find(std::string(rows->key().substr(prefix_size)));
      if (wanted != model.end() && rows->value().ends_with(wanted->second)) ++equal;
    }
    const auto verified = database(machine)->verify();
    return equal == model.size() && verified && verified->damage.empty();
  }

  /// Requires that all running replicas heal under load, and that none gives up its vote.
  void check_heals() {
    const auto forgot = [this](NodeId machine) { return reports(machine, &ReplicaReport::forgot); };
    const auto is_done = [this](NodeId machine) {
      return !cluster.sim.running(machine) || is_sound(machine);
    };
    for (int look = 0; look < 40 && !std::ranges::all_of(nodes, is_done); ++look)
      REQUIRE_FALSE(cluster.work(2s, [&] { return std::ranges::any_of(nodes, forgot); }));
    REQUIRE(std::ranges::all_of(nodes, is_done));
    cluster.check_counters();
    for (const auto& [key, value] : model) REQUIRE((cluster.get(key) == value));
  }

  ShardCluster cluster;
  SeededRandom random;
  std::vector<NodeId> nodes;  ///< The first leader comes first.
  std::map<std::string, std::string> model;
};

TEST_CASE("a shard heals any pair of a bad value, block or footer and a dead node",
          "[rot][rot-pairs]") {
  const Seeds seeds(36, 6);
  for (const std::uint64_t seed : seeds) {
    CAPTURE(seed);
    Shard shard(seed);
    Random& random = shard.random;
    const std::uint64_t place = random.below(3);
    const NodeId first = shard.nodes[place],
                 second = shard.nodes[(place + 1 + random.below(2)) % 3];
    const std::string key = (seed % 2 == 0 ? large : small)(random.below(flushed_keys));
    const bool at_start = seed % 6 != 4 && random.one_in(2);
    if (at_start) shard.cluster.sim.kill(first);
    shard.corrupt(first, key, at_start);
    if (at_start) shard.cluster.sim.start(first);
    if (seed % 3 == 0)
      shard.cluster.sim.kill(second);
    else
      shard.corrupt(second, (seed % 3 == 1 ? large : small)(random.below(flushed_keys)));

    // A write or a loss of power meets the repair.
    shard.cluster.work(15s, [&] { return shard.is_damaged(first); });
    shard.cluster.work(std::chrono::milliseconds(random.below(1500)));
    if (random.one_in(3)) {
      shard.cluster.sim.power_loss(first, sim::CrashPolicy());
      shard.cluster.sim.start(first);
    } else if (seed % 6 == 4) {  // with only bad values, the leader stays
      shard.put(key, 2000);
    }
    shard.check_heals();
  }
}

TEST_CASE("a replica heals without a database repair if all its footers are bad", "[rot]") {
  Shard shard(7);
  const node::DiskProbe probe{shard.cluster.sim, shard.nodes[1]};
  shard.fill();
  shard.cluster.sim.kill(probe.node);
  for (const std::string& path : probe.files("/data0/strong", ".sst"))
    probe.disk().flip(path, *probe.disk().file_size(path) - 1);
  shard.cluster.sim.start(probe.node);
  shard.cluster.work(15s);
  shard.check_heals();
  CHECK_FALSE(probe.disk().exists("/data0/strong/lost"));
}

TEST_CASE("a read waits for the repair of the leader's value", "[rot]") {
  Shard shard(1);
  for (unsigned i = 0; i < 3; ++i) shard.corrupt(shard.nodes[i], large(i));
  for (unsigned i = 0; i < 3; ++i) CHECK((shard.cluster.get(large(i)) == shard.model.at(large(i))));
  shard.check_heals();
}

TEST_CASE("a snapshot list shows a repaired value, but never a later one", "[rot][rot-pinned]") {
  for (const bool overwritten : {false, true}) {
    CAPTURE(overwritten);
    Shard shard(6);
    List request{.prefix = "large1", .limit = 1, .values = true, .snapshot = true};
    const Outcome<Listing> first = shard.list(request);
    REQUIRE(first.has_value());
    shard.corrupt(shard.nodes[0], large(13));
    if (overwritten) shard.put(large(13), 2000);

    request.cursor = first->cursor;
    request.limit = 100;
    const Outcome<Listing> rest = shard.list(request);
    REQUIRE(rest.has_error() == overwritten);
    if (overwritten) continue;
    CHECK(rest->items.size() == 10);
    for (const Listed& item : rest->items)
      CHECK((item.value.bytes.view() == shard.model.at(item.key)));
  }
}

TEST_CASE("a value is not repaired from an older revision", "[rot][rot-revision]") {
  Shard shard(2);
  const NodeId leader = shard.nodes[0], stale = shard.nodes[1], current = shard.nodes[2];
  shard.cluster.sim.kill(stale);
  shard.fill();  // more than the log keeps
  shard.cluster.sim.kill(current);
  shard.corrupt(leader, large(3));
  shard.cluster.sim.start(stale);
  shard.cluster.sim.scheduler().run_for(30s);
  CHECK(shard.reports(leader, &ReplicaReport::corrupt_values));
  shard.cluster.sim.start(current);
  shard.check_heals();
}

TEST_CASE("an incomplete replica passes on the entries that only it has", "[rot]") {
  Shard shard(3);
  const NodeId leader = shard.nodes[0], behind = shard.nodes[1];
  shard.cluster.sim.kill(behind);
  shard.put("late", 100);
  shard.cluster.sim.kill(shard.nodes[2]);
  shard.corrupt(leader, small(3));
  REQUIRE(shard.cluster.sim.wait(
      60s, [&] { return shard.reports(leader, &ReplicaReport::incomplete); }));
  shard.cluster.sim.start(behind);
  shard.check_heals();
}

TEST_CASE("replicas that are all incomplete serve nothing until they are recovered",
          "[rot][rot-incomplete]") {
  Shard shard(4);
  for (const NodeId machine : shard.nodes) shard.cluster.sim.network().isolate(machine);
  for (const NodeId machine : shard.nodes) shard.corrupt(machine, small(3));
  for (const NodeId machine : shard.nodes)
    REQUIRE(shard.cluster.sim.wait(
        60s, [&] { return shard.reports(machine, &ReplicaReport::incomplete); }));
  shard.cluster.sim.network().heal();
  shard.cluster.sim.scheduler().run_for(20s);
  CHECK(shard.cluster.execute(shard.nodes[0], {Operation::Kind::get, small(3)}).has_error());
  REQUIRE(shard.cluster.recover().has_value());
  REQUIRE(shard.cluster.settle());
  CHECK((shard.cluster.get(large(44)) == shard.model.at(large(44))));
}

TEST_CASE("only a key without a good copy fails, until it is written or deleted", "[rot]") {
  for (const unsigned count : {1U, 3U}) {
    CAPTURE(count);
    Shard shard(5, count);
    ShardCluster& cluster = shard.cluster;
    for (const NodeId machine : shard.nodes)
      for (const unsigned number : {3U, 4U}) shard.corrupt(machine, large(number));
    const auto read = cluster.execute(cluster.any(), {Operation::Kind::get, large(3)});
    REQUIRE(read.has_error());
    CHECK(read.error().code == FailureCode::storage);
    CHECK((cluster.get(large(5)) == shard.model.at(large(5))));
    CHECK(shard.reports(cluster.leader(), &ReplicaReport::corrupt_values));

    shard.put(large(3), 2000);
    REQUIRE(cluster.execute(cluster.any(), {Operation::Kind::remove, large(4)}).has_value());
    shard.model.erase(large(4));
    shard.check_heals();
    CHECK(cluster.get(large(4)) == std::nullopt);
    CHECK_FALSE(shard.reports(cluster.leader(), &ReplicaReport::corrupt_values));
  }
}

}  // namespace ouro::strong::corruption_test
