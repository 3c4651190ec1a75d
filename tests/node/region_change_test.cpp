// Regions are added, removed and lost, their nodes are replaced, and strong buckets span them.
#include "cluster/state/state_check.hpp"
#include "strong/report.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace ouro::node::region_change_test {
namespace {

using namespace std::chrono_literals;
using enum cluster::Scope;
using Values = RegionStage::Values;
using Counts = std::map<std::string, unsigned>;

constexpr NodeId eu1{1}, eu2{2}, eu3{3}, us1{4}, us2{5};

/// Without anti-entropy, only a change itself can copy keys.
SimClusterOptions without_repair(std::string_view nodes) {
  SimClusterOptions options = in_regions(nodes);
  options.repair.interval = 24h;
  return options;
}

/// Writes keys that no other region has, and that no queue holds.
void write_unreplicated(RegionStage& s, const std::string& region, const std::string& prefix) {
  s.cut(region);
  s.write_keys(s.first_in(region), prefix, 8);
  s.pass(1s);
  s.lose_power(region);
  s.world.network().heal();
  REQUIRE(s.restart(region));
  s.pass(4s);
  REQUIRE(s.regions_storing(s.marker(prefix + "0")) == Values{region});
}

void leave(RegionStage& s, const std::string& region) {
  for (const NodeId machine : s.world.machines_in(region))
    s.carry_out(cluster::StageLeave{s.world.id_of(machine)});
  s.commit();
  REQUIRE(s.change_ends());
  CHECK_FALSE(cluster::region_named(*s.state(), region));
  CHECK(problems(*s.state()).empty());
}

void create_strong(RegionStage& s, const std::string& properties) {
  const std::string body = R"({"conflict":"strong","shards":2,)" + properties + "}";
  const auto created = s.rest(eu1, "PUT", "/v1/buckets/strong", body);
  INFO(created.body);
  REQUIRE(created.status / 100 == 2);
}

/// Whether keys of both shards can be written and read through the node.
bool strong_serves(RegionStage& s, NodeId at) {
  for (int key = 0; key < 6; ++key) {
    const std::string target = "/v1/kv/strong/k" + std::to_string(key) + "?timeout=2000";
    const std::string value = s.marker("strong") + std::to_string(to_integer(at));
    if (s.rest(at, "PUT", target, value).status / 100 != 2) return false;
    if (s.rest(at, "GET", target).body != value) return false;
  }
  return true;
}

Counts shard_leaders(RegionStage& s) {
  Counts leaders;
  for (const NodeId at : s.world.serving())
    for (const strong::ReplicaReport& replica : s.world.node(at).shard_report().replicas)
      if (replica.leads) ++leaders[s.world.region_of(at)];
  return leaders;
}

TEST_CASE("a region joins without data, and receives a bucket across the link once",
          "[regions][r-moves]") {
  RegionStage s(without_repair("eu:3"), "");
  s.write_keys(eu1, "k", 8);
  s.count_crossings(s.marker("k0"));
  s.join("us", 3);
  s.commit();
  REQUIRE(s.change_ends());
  CHECK(s.crossings.empty());
  s.change_layout("b", "eu:3,us:3");
  int written = 0;
  for (; s.state()->change && written < 300; ++written) {
    const std::string key = "during" + std::to_string(written);
    REQUIRE(s.put(written % 2 == 0 ? eu2 : us2, key, s.marker(key), {.primaries = 2}));
    s.pass(100ms);
  }
  REQUIRE(s.change_ends());
  CHECK(written > 2);
  CHECK(s.crossings == Counts{{"eu to us", 1}});
  CHECK(s.missing_keys("k", 8).empty());
  s.cut("us");
  for (int index = 1; index < written; index += 2) {
    const std::string key = "during" + std::to_string(index);
    CHECK(s.read(us1, key, {.primaries = 2}) == Values{s.marker(key)});
  }
}

TEST_CASE("a region that is removed from a layout hands over the writes that only it has",
          "[regions][r-moves]") {
  RegionStage s(without_repair("eu:3,us:3"), "eu:3,us:3");
  write_unreplicated(s, "us", "k");
  s.change_layout("b", "eu:3");
  REQUIRE(s.change_ends());
  s.cut("us");
  for (int index = 0; index < 8; ++index) {
    const std::string key = "k" + std::to_string(index);
    CHECK(s.read(eu1, key, {.primaries = 2}) == Values{s.marker(key)});
  }
  s.heal();
  CHECK(s.read(us1, "k0") == Values{s.marker("k0")});
  leave(s, "us");
  CHECK_FALSE(cluster::has_regions(*s.state()));
  CHECK(s.put(eu1, "k0", "v"));
}

TEST_CASE("a region cannot leave while a layout names it", "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:1"), "eu:3,us:1");
  const bool staged = s.world.carry_out(eu1, cluster::StageLeave{us1}, 5s).has_value();
  const auto plan = s.world.plan(eu1, 5s);
  CHECK_FALSE((staged && plan && s.world.commit(eu1, plan->hash, 5s)));
}

TEST_CASE("buckets without a layout move to the next region when the first leaves",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "");
  s.write_keys(us1, "k", 8);
  CHECK(s.regions_storing(s.marker("k0")) == Values{"eu"});
  leave(s, "eu");
  s.pass(5s);
  s.lose_power("eu");
  s.pass(8s);
  CHECK(s.replicas("k0", "us").size() == 3);
  CHECK(s.missing_keys("k", 8).empty());
  s.carry_out(cluster::TruncateBucket{"other"});
}

TEST_CASE("a change of layout waits for a region that is cut off, and can be aborted",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3");
  s.write_keys(eu1, "k", 8);
  s.cut("us");
  s.change_layout("b", "eu:3,us:3");
  s.pass(10s);
  REQUIRE(s.state()->change);
  s.write_keys(eu1, "during", 4);
  REQUIRE(s.world.carry_out(eu1, cluster::Abort{s.state()->change->id}, 5s));
  s.heal();
  REQUIRE(s.change_ends());
  REQUIRE(s.converges());
  CHECK(s.replicas("k0").size() == 3);
  CHECK(s.missing_keys("k", 8).empty());
  CHECK(s.missing_keys("during", 4).empty());
  CHECK(s.read(us1, "during0") == Values{s.marker("during0")});
}

TEST_CASE("a replacement receives the writes that only another region has", "[regions][r-moves]") {
  RegionStage s(without_repair("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(us1, "old", 4);
  write_unreplicated(s, "eu", "k");
  const NodeId added = s.join("us", 1).front();
  CHECK_FALSE(s.world.carry_out(eu1, cluster::StageReplace{eu3, s.world.id_of(added)}, 5s));
  s.carry_out(cluster::StageReplace{us2, s.world.id_of(added)});
  s.commit();
  REQUIRE(s.change_ends());
  for (const char* const key : {"k0", "k3", "k7", "old0", "old3"})
    CHECK(s.held(added, key) == Values{s.marker(key)});
}

TEST_CASE("a removed node serves from its own region until it shuts down", "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:2");
  s.carry_out(cluster::StageLeave{us2});
  s.commit();
  REQUIRE(s.soon([&] { return !s.world.state(us2)->members.contains(us2); }));
  s.cut_now("us");
  REQUIRE(s.put(us1, "k", "v"));
  CHECK(s.read(us2, "k") == Values{"v"});
  CHECK(s.put(us2, "other", "w"));
}

TEST_CASE("consistency=all and scans work while a rate-limited change adds a region",
          "[regions][r-moves]") {
  SimClusterOptions options = in_regions("eu:3,us:3");
  options.arcs = 16;
  options.configure = [](NodeId, NodeConfig& config) { config.region_bytes_per_second = 10'000; };
  RegionStage s(options, "eu:3");
  SeededRandom random(1);
  for (int key = 0; key < 16; ++key) {
    std::string value(30'000, ' ');
    for (char& byte : value) byte = static_cast<char>(random.next());
    REQUIRE(s.put(eu1, "k" + std::to_string(key), value));
  }
  s.change_layout("b", "eu:3,us:3");
  for (int key = 0; s.state()->change; ++key) {
    REQUIRE(key < 1000);
    const std::string target = "/v1/kv/b/new" + std::to_string(key % 16);
    REQUIRE(s.rest(eu1, "PUT", target + "?scope=global&consistency=all", "v").status / 100 == 2);
    REQUIRE(s.rest(us1, "GET", "/v1/kv/b?order=token&scope=each&limit=1").status == 200);
  }
}

TEST_CASE("a lost region leaves every layout, and writes with scope each survive it",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "us:3,eu:3");
  for (const char* const key : {"k0", "k1", "k2", "k3"})
    REQUIRE(s.put(us1, key, s.marker(key), {each}));
  s.lose_power("us");
  s.pass(8s);
  CHECK_FALSE(s.world.carry_out(eu1, cluster::LoseRegion{"us", false}, 5s));
  s.carry_out(cluster::LoseRegion{"us", true});
  s.write_keys(eu1, "during", 4);
  REQUIRE(s.change_ends());
  CHECK(cluster::bucket(*s.state(), "b").n == 3);
  CHECK(s.state()->members.size() == 3);
  CHECK(problems(*s.state()).empty());
  CHECK(s.put(eu2, "new", "v", {each}));
  REQUIRE(s.converges());
  CHECK(s.missing_keys("k", 4).empty());
  CHECK(s.missing_keys("during", 4).empty());
  s.world.start(us1);
  CHECK(s.soon([&] { return s.world.failure(us1).has_value(); }));
}

TEST_CASE("a node of weight 0 in a third region keeps the metadata available, and stores nothing",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  const NodeId voter = s.join("ap", 1, 0).front();
  s.commit();
  REQUIRE(s.change_ends());
  REQUIRE(s.soon([&] { return s.voters() == Counts{{"eu", 2}, {"us", 2}, {"ap", 1}}; }));
  s.write_keys(voter, "k", 2);
  for (const std::string away : {"eu", "us"}) {
    CAPTURE(away);
    s.cut(away);
    CHECK(s.world.carry_out(voter, cluster::TruncateBucket{"other"}, 10s));
    s.heal();
  }
  REQUIRE(s.converges());
  CHECK(s.regions_storing(s.marker("k0")) == Values{"eu", "us"});
}

TEST_CASE("a strong bucket in one region is stored there, and fails with it",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:3,us:3"), "");
  create_strong(s, R"("regions":"us:3")");
  CHECK(s.soon([&] { return strong_serves(s, eu1); }));
  CHECK(s.regions_storing(s.marker("strong")) == Values{"us"});
  CHECK(s.rest(us1, "GET", "/v1/kv/strong/k0?scope=local").status == 400);
  s.cut("us");
  CHECK(strong_serves(s, us1));
  CHECK_FALSE(strong_serves(s, eu1));
}

TEST_CASE("a strong bucket in three regions is led from its home, and survives any one",
          "[regions][r-moves]") {
  RegionStage s(in_regions("eu:2,us:2,ap:1"), "");
  create_strong(s, R"("regions":"eu:2,us:2,ap:1","home":"us")");
  for (const std::string away : {"us", "eu", "ap"}) {
    CAPTURE(away);
    CHECK(s.soon([&] { return shard_leaders(s) == Counts{{"us", 2}}; }));
    s.cut(away);
    CHECK(s.soon([&] { return strong_serves(s, s.first_in(away == "eu" ? "ap" : "eu")); }));
    CHECK_FALSE(strong_serves(s, s.first_in(away)));
    s.heal();
  }
}

}  // namespace
}  // namespace ouro::node::region_change_test
