// Regions serve while they are cut off, also after a restart, and converge afterwards.
#include "engine/offline/repair.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ouro::node::region_repair_test {
namespace {

using namespace std::chrono_literals;
using enum cluster::Scope;
using Values = RegionStage::Values;

// In "eu:3,us:3", eu has the metadata majority.
constexpr NodeId eu1{1}, eu2{2}, us1{4}, us2{5}, us3{6};

/// The highest lag behind `other` that a node of `region` reports.
double lag(RegionStage& s, const std::string& region, const std::string& other) {
  double highest = -1;
  for (const NodeId at : s.world.machines_in(region))
    highest = std::max(highest, s.metric(at, "ouro_region_lag_seconds{region=\"" + other + "\""));
  return highest;
}

void require_majority_in_eu(RegionStage& s) {
  REQUIRE(s.soon([&] { return s.voters()["eu"] > s.voters()["us"]; }));
}

/// Corrupts the table file that has `text`, and repairs the database of the stopped node.
void corrupt(RegionStage& s, NodeId node, const std::string& text) {
  std::string directory;
  s.world.offline_data(node, [&](engine::Db& data, const std::string& path) {
    directory = path;
    REQUIRE(data.flush_sync());
  });
  sim::FileSystem& disk = s.world.machine(node).disk();
  const auto names = disk.list(directory);
  REQUIRE(names);
  for (const std::string& name : *names) {
    if (!name.ends_with(".sst") && !name.ends_with(".val")) continue;
    const std::string path = std::string(directory).append("/").append(name);
    if (const std::size_t at = disk.bytes(path).find(text); at != std::string::npos)
      disk.flip(path, at);
  }
  const auto repaired = engine::repair(disk, directory);
  REQUIRE((repaired && repaired->done));
}

TEST_CASE("regions converge after a cut, with siblings and without deleted values",
          "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  for (const char* const key : {"both", "deleted in eu", "deleted in us", "deleted and written"})
    REQUIRE(s.put(eu1, key, "old", {each}));
  s.cut("us");
  REQUIRE(s.put(eu1, "both", "eu"));
  REQUIRE(s.put(us1, "both", "us"));
  REQUIRE(s.remove(eu2, "deleted in eu", {}));
  REQUIRE(s.remove(us2, "deleted in us", {}));
  REQUIRE(s.remove(eu2, "deleted and written", {}));
  REQUIRE(s.put(us2, "deleted and written", "us"));
  s.write_keys(us3, "k", 4);
  s.heal();
  REQUIRE(s.converges());
  for (const NodeId at : s.world.nodes()) {
    CAPTURE(to_integer(at));
    CHECK(s.held(at, "both") == Values{"eu", "us"});
    CHECK(s.held(at, "deleted in eu").empty());
    CHECK(s.held(at, "deleted in us").empty());
    CHECK(s.held(at, "deleted and written") == Values{"us"});
  }
  CHECK(s.missing_keys("k", 4).empty());
}

TEST_CASE("a value that missed the link is fetched across it once", "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.cut("us");
  s.write_keys(eu1, "k", 1);
  s.pass(10s);
  s.count_crossings(s.marker("k0"));
  s.heal();
  REQUIRE(s.converges());
  CHECK(s.crossings == std::map<std::string, unsigned>{{"eu to us", 1}});
  CHECK(s.missing_keys("k", 1).empty());
}

TEST_CASE("lag grows during a cut, outlives the other region, and falls afterwards",
          "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(eu1, "k", 4);
  s.pass(4s);
  CHECK(lag(s, "us", "eu") >= 0);
  CHECK(lag(s, "us", "eu") < 3);
  s.cut("us");
  s.write_keys(eu1, "cut", 4);
  s.lose_power("eu");
  s.pass(12s);
  CHECK(lag(s, "us", "eu") >= 19);
  CHECK(s.rest(us1, "GET", "/readyz").status == 200);
  REQUIRE(s.restart("eu"));
  s.heal();
  REQUIRE(s.converges());
  CHECK(lag(s, "us", "eu") < 3);
  CHECK(lag(s, "eu", "us") < 3);
}

TEST_CASE("a region that was cut off during a seal restarts and accepts local writes",
          "[regions][r-moves]") {
  SimClusterOptions options = in_regions("eu:3,us:3");
  close_boots_early(options);
  RegionStage s(options, "eu:3,us:3");
  require_majority_in_eu(s);
  s.write_keys(us1, "before", 4);
  s.world.kill(us1);
  s.world.start(us1);
  REQUIRE(
      s.world.scheduler().run_until([&] { return s.world.state(us2)->closing.sealed != 0; }, 1min));
  s.cut_now("us");
  for (const std::string prefix : {"first", "second"}) {
    s.lose_power("us");
    REQUIRE(s.restart("us"));
    s.pass(2s);
    for (const NodeId at : {us1, us2, us3}) {
      s.write_keys(at, prefix + std::to_string(to_integer(at)), 2);
      CHECK(s.read(at, "before0", {.primaries = 2}) == Values{s.marker("before0")});
      CHECK(s.rest(at, "GET", "/readyz").status == 200);
    }
  }
  s.heal();
  REQUIRE(s.converges());
  for (const char* const prefix : {"before", "first4", "first5", "first6", "second4", "second6"})
    CHECK(s.missing_keys(prefix, 2).empty());
  CHECK(s.world.serving().size() == 6);
  CHECK(
      s.soon([&] { return s.state()->members.at(us1).boot == s.world.node(us1).identity().boot; }));
  CHECK(s.soon([&] { return !cluster::has_unclosed_boots(*s.state()); }));
}

TEST_CASE(
    "after a restart without a leader, a region's only running node writes only if it has no peer",
    "[regions][r-moves]") {
  const bool alone = GENERATE(true, false);
  RegionStage s(in_regions(alone ? "eu:3,us:1" : "eu:3,us:2"), alone ? "eu:3,us:1" : "eu:3,us:2");
  s.cut("us");
  CHECK(s.put(us1, "k", "v"));
  s.lose_power("us");
  s.world.start(us1);
  s.pass(15s);
  CHECK(s.put(us1, "k", "after the restart", {.quorum = 1}).has_value() == alone);
  s.heal();
  CHECK(s.soon([&] { return s.put(us1, "k", "registered", {.quorum = 1}).has_value(); }));
}

TEST_CASE("regions converge under load after their dot logs were truncated",
          "[regions][r-repair]") {
  SimClusterOptions options = in_regions("eu:3,us:3");
  options.repair.log_bytes = 256;
  options.repair.log_interval = 1s;
  RegionStage s(options, "eu:3,us:3");
  s.write_keys(eu1, "deleted", 4);
  s.pass(1s);
  s.cut("us");
  for (const char* const key : {"deleted0", "deleted1"}) REQUIRE(s.remove(eu1, key, {}));
  for (const char* const key : {"deleted2", "deleted3"}) REQUIRE(s.remove(us1, key, {}));
  s.write_keys(eu1, "eu", 30);
  s.write_keys(us1, "us", 30);
  s.pass(10s);
  s.world.network().heal();
  const auto has_arrived = [&] {
    return s.missing_keys("eu", 30).empty() && s.missing_keys("us", 30).empty();
  };
  int rounds = 0;
  for (; rounds < 15 && !has_arrived(); ++rounds)
    for (int step = 0; step < 10; ++step) {
      for (const NodeId at : {eu2, us2}) REQUIRE(s.put(at, "load" + std::to_string(step), "v"));
      s.pass(200ms);
    }
  CHECK(rounds < 15);
  std::map<std::string, std::uint64_t> streamed;
  for (const NodeId at : s.world.nodes())
    streamed[s.world.region_of(at)] += s.repair_status(at).arcs_streamed;
  CHECK(streamed["eu"] > 0);
  CHECK(streamed["us"] > 0);
  REQUIRE(s.converges());
  for (const NodeId at : s.world.nodes())
    for (int key = 0; key < 4; ++key) CHECK(s.held(at, "deleted" + std::to_string(key)).empty());
}

TEST_CASE("nodes that a cut left at unequal epochs catch up from each other",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  require_majority_in_eu(s);
  s.write_keys(us1, "k", 4);
  s.cut("us");  // moves the leader to eu
  s.heal();
  s.world.network().partition(s.world.machines_in("eu"), {us2, us3});
  const auto applied = s.world.carry_out(eu1, cluster::TruncateBucket{"other"}, 5s);
  REQUIRE(applied);
  REQUIRE(s.world.scheduler().run_until([&] { return s.world.state(us1)->epoch >= applied->epoch; },
                                        5s));
  s.cut_now("us");
  REQUIRE(s.world.state(us2)->epoch < applied->epoch);
  s.pass(8s);
  for (const NodeId at : {us2, us1, us3}) {
    CAPTURE(to_integer(at));
    CHECK(s.read(at, "k0", {.quorum = 3, .primaries = 3}) == Values{s.marker("k0")});
    CHECK(s.put(at, "new", "v", {.quorum = 3, .primaries = 3}));
    CHECK(s.world.state(at)->epoch >= applied->epoch);
  }
  s.heal();
  CHECK(s.converges());
}

TEST_CASE("a replica is refilled from its own region while the link is down",
          "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(eu1, "k", 8);
  s.pass(2s);
  s.cut("us");
  s.world.kill(eu2);
  corrupt(s, eu2, s.marker("k3"));
  s.world.start(eu2);
  REQUIRE(s.soon([&] { return s.world.ready(eu2); }));
  for (const char* const key : {"k0", "k3", "k7"})
    CHECK(s.soon(
        [&] { return s.read(eu2, key, {.quorum = 3, .primaries = 3}) == Values{s.marker(key)}; }));
  s.heal();
  REQUIRE(s.converges());
  CHECK(s.missing_keys("k", 8).empty());
  CHECK(s.get(eu2, "k3", {.scope = global, .quorum = 6, .primaries = 6}));
}

TEST_CASE("a region's only replica is refilled from another region", "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:1"), "eu:3,us:1");
  s.write_keys(us1, "k", 8);
  s.pass(2s);
  s.world.kill(us1);
  corrupt(s, us1, s.marker("k3"));
  s.cut("us");
  s.world.start(us1);
  s.pass(10s);
  CHECK_FALSE(s.get(us1, "k3", {}));
  s.heal();
  REQUIRE(s.converges());
  CHECK(s.missing_keys("k", 8).empty());
}

TEST_CASE("boots are closed while writes keep the regions apart", "[regions][r-repair]") {
  SimClusterOptions options = in_regions("eu:2,us:2");
  options.region_link.delay = 140ms;
  close_boots_early(options);
  RegionStage s(options, "eu:2,us:2");
  s.write_keys(eu1, "k", 8);
  s.world.kill(eu1);
  s.world.start(eu1);
  REQUIRE(s.soon([&] { return cluster::has_unclosed_boots(*s.state()) && s.world.ready(eu1); }));
  s.pass(100ms);
  for (int step = 0; step < 600 && cluster::has_unclosed_boots(*s.state()); ++step) {
    for (const NodeId at : {eu2, us1}) {
      const std::string key = "load" + std::to_string(step % 8);
      REQUIRE((step % 3 == 0 ? s.remove(at, key, {}) : s.put(at, key, "v")));
    }
    s.pass(50ms);
  }
  CHECK_FALSE(cluster::has_unclosed_boots(*s.state()));
  REQUIRE(s.converges());
  CHECK(s.missing_keys("k", 8).empty());
}

TEST_CASE("the sync of a region waits until its nodes have the writes that missed the link",
          "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  const auto sync = [&](NodeId at, const std::string& timeout_ms) {
    return s.rest(at, "POST", "/v1/hints/sync",
                  R"({"region":"us","timeout_ms":)" + timeout_ms + "}");
  };
  s.cut("us");
  s.write_keys(eu1, "k", 8);
  CHECK(sync(eu1, "3000").status == 504);
  CHECK(sync(us1, "3000").status == 504);
  s.world.network().heal();
  REQUIRE(s.soon([&] { return sync(eu1, "20000").status == 200; }));
  s.cut_now("us");
  s.lose_power("us");
  REQUIRE(s.restart("us"));
  CHECK(s.missing_keys("k", 8).empty());
}

TEST_CASE("the sync of a region names its node that is down", "[regions][r-repair]") {
  RegionStage s(in_regions("eu:2,us:2"), "eu:2,us:2");
  s.write_keys(eu1, "k", 2);
  const std::string body = R"({"region":"us","timeout_ms":10000})";
  CHECK(s.rest(eu1, "POST", "/v1/hints/sync", body).status == 200);
  s.world.kill(NodeId{4});
  const auto response = s.rest(eu1, "POST", "/v1/hints/sync", body);
  CHECK(response.status == 504);
  CHECK(response.body.contains("n4"));
}

TEST_CASE("a refilled replica does not count for global reads before it has heard other regions",
          "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(eu1, "k", 8);
  s.pass(2s);
  s.cut("us");
  s.world.kill(eu2);
  corrupt(s, eu2, s.marker("k3"));
  s.world.start(eu2);
  REQUIRE(s.soon([&] { return s.read(eu1, "k3", {.quorum = 3}) == Values{s.marker("k3")}; }));
  CHECK(s.get(eu1, "k3", {.scope = global, .quorum = 2}));
  CHECK_FALSE(s.get(eu1, "k3", {.scope = global, .quorum = 3}));
  s.world.kill(eu2);
  s.world.start(eu2);
  REQUIRE(s.soon([&] { return s.get(eu1, "k3", {.quorum = 3}).has_value(); }));
  CHECK_FALSE(s.get(eu2, "k3", {.scope = global, .quorum = 3}));
  s.heal();
  CHECK(s.soon([&] { return s.get(eu1, "k3", {.scope = global, .quorum = 6}).has_value(); }));
}

TEST_CASE("a region fetches missed writes although its first replica's disk has stalled",
          "[regions][r-repair]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  const std::vector<NodeId> us = s.replicas("k0", "us");
  s.cut("us");
  s.write_keys(eu1, "k", 1);
  s.pass(10s);
  s.world.machine(us[0]).lane_timing() = {1h, 1h};
  s.heal();
  s.pass(1min);
  CHECK(s.held(us[1], "k0") == Values{s.marker("k0")});
}

}  // namespace
}  // namespace ouro::node::region_repair_test
