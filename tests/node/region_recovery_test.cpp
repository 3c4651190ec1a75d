// How cuts, losses and topology changes end.
#include "cluster/planning/shard_moves.hpp"
#include "cluster/state/state_check.hpp"
#include "cluster/state/state_codec.hpp"
#include "tests/node/keyed_world.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ouro::node::region_recovery_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId eu1{1};

template <class T>
T required(const Result<T>& result) {
  INFO((result ? "" : result.error().message));
  REQUIRE(result.has_value());
  return *result;
}

/// Commits what is staged through `at`, and waits until that node has seen the change end.
void run_change(RegionStage& s, NodeId at) {
  required(s.world.commit(at, required(s.world.plan(at, 20s)).hash, 20s));
  REQUIRE(s.soon([&] { return !s.world.state(at)->change; }));
}

/// Replaces founders in eu, and returns the machine of the last successor.
NodeId replace(RegionStage& s, const std::set<NodeId>& old) {
  NodeId fresh{};
  for (const NodeId node : old) {
    fresh = s.join("eu", 1).front();
    required(s.world.carry_out(fresh, cluster::StageReplace{node, s.world.id_of(fresh)}, 20s));
  }
  run_change(s, fresh);
  for (const NodeId node : old)
    if (s.world.running(node) && s.world.state(fresh)->removed.contains(node)) s.world.kill(node);
  return fresh;
}

TEST_CASE("regions reunite after one has replaced all its nodes during the cut",
          "[regions][r-recovery]") {
  for (const char* const nodes : {"eu:1,us:1", "eu:3,us:3"}) {
    CAPTURE(nodes);
    RegionStage s(in_regions(nodes), nodes);
    s.cut("us");
    const NodeId eu = replace(s, s.world.machines_in("eu")), us = s.first_in("us");
    s.write_keys(eu, "eu", 4);
    s.write_keys(us, "us", 4);
    s.heal();
    REQUIRE(s.world.wait(20s, [&] { return s.world.state(us)->removed.contains(eu1); }));
    REQUIRE(s.converges());
    CHECK(s.missing_keys("eu", 4).empty());
    CHECK(s.missing_keys("us", 4).empty());
    CHECK(problems(*s.state()).empty());
  }
}

/// Gives each node a TLS key. It must outlive the cluster.
struct NodeKeys {
  void add_to(SimClusterOptions& options) {
    options.wrap_world = [this](NodeId machine, World& world) -> World& {
      keys[machine] = "key-" + std::to_string(to_integer(machine));
      return *(worlds[machine] = keyed_world(world, keys[machine]));
    };
  }

  std::map<NodeId, std::string> keys;
  std::map<NodeId, std::unique_ptr<World>> worlds;
};

/// Whether `ouro doctor` reports `code`. Takes a second.
bool advises(RegionStage& s, NodeId at, const std::string& code) {
  s.pass(1s);
  return s.rest(at, "GET", "/v1/overview").body.contains('"' + code + '"');
}

void lose_region(RegionStage& s, NodeId at, const std::string& region) {
  required(s.world.carry_out(at, cluster::LoseRegion{region, true}, 20s));
  REQUIRE(s.soon([&] { return !s.world.state(at)->change; }));
}

TEST_CASE("two sides that have declared each other lost keep running and report each other",
          "[regions][r-recovery]") {
  NodeKeys keys;
  SimClusterOptions options = in_regions("eu:1,us:1");
  SECTION("without TLS") {}
  SECTION("with TLS") { keys.add_to(options); }
  RegionStage s(options, "eu:1,us:1");
  const NodeId us1 = s.first_in("us");
  s.cut("us");
  required(s.world.take_over(us1, {eu1}, 20s));
  lose_region(s, us1, "eu");
  lose_region(s, eu1, "us");
  // These get the same id, and each has the other as a seed after its restart.
  s.join("eu", 1);
  s.join("us", 1);
  REQUIRE(s.put(us1, "k", "us"));
  REQUIRE(s.put(eu1, "k", "eu"));

  s.heal();
  for (const std::string region : {"us", "eu"}) {
    CAPTURE(region);
    CHECK(advises(s, s.first_in(region), "second_cluster"));
    s.lose_power(region);
    REQUIRE(s.restart(region));
    s.pass(10s);
    CHECK(s.read(s.first_in(region), "k") == RegionStage::Values{region});
  }
  CHECK(s.world.serving().size() == 4);
  s.lose_power("eu");
  s.pass(10s);
  CHECK_FALSE(advises(s, us1, "second_cluster"));
}

TEST_CASE("the old side stops if the link returns right after a takeover",
          "[regions][r-recovery]") {
  RegionStage s(in_regions("eu:3,us:2"), "eu:3,us:2");
  const std::set<NodeId> founders = s.world.machines_in("eu");
  const NodeId us1 = s.first_in("us");
  s.cut("us");
  s.join("eu", 1);  // us never hears of this node
  REQUIRE(required(s.world.take_over(us1, founders, 20s)).changed);
  for (const NodeId node : founders) CHECK(s.world.state(us1)->members.at(node).lost);
  s.heal();
  CHECK(std::ranges::equal(s.world.serving(), s.world.machines_in("us")));
  lose_region(s, us1, "eu");
  CHECK(s.put(us1, "k", "v", {.scope = cluster::Scope::each}));
}

TEST_CASE("a survivor does not follow the old leader between a survey and the takeover",
          "[regions][r-recovery]") {
  RegionStage s(in_regions("eu:3,us:2"), "eu:3,us:2");
  const std::set<NodeId> founders = s.world.machines_in("eu"), us = s.world.machines_in("us");
  const NodeId follower = *us.begin(), chosen = *us.rbegin();
  s.pass(2s);
  s.cut("us");
  s.pass(10s);
  required(s.world.carry_out(eu1, cluster::TruncateBucket{"b"}, 20s));
  // The survey needs no disk, so it ends long before the new log can be replicated.
  s.world.machine(chosen).lane_timing().stalled_until = s.world.scheduler().now() + 14s;
  sim::SimWorld& world = s.world.machine(chosen).world();
  const auto taken = sim::start(s.world.scheduler(), world.life(),
                                s.world.node(chosen).administration().take_over(
                                    founders, world.control().clock().now() + 30s));
  s.pass(5s);
  s.world.network().heal();
  REQUIRE(s.soon([&] { return taken->has_value(); }));
  REQUIRE(required(**taken).changed);
  s.pass(15s);
  CHECK_FALSE(s.world.group(follower).stopped);
  CHECK(s.world.state(follower)->members.at(eu1).lost);
  CHECK(std::ranges::equal(s.world.serving(), us));
}

void create_bank(RegionStage& s, const std::string& layout) {
  const std::string properties = R"({"conflict":"strong","shards":2,"regions":")" + layout + "\"}";
  REQUIRE(s.rest(eu1, "PUT", "/v1/buckets/bank", properties).status == 201);
  REQUIRE(s.rest(eu1, "PUT", "/v1/kv/bank/k", "v").status / 100 == 2);
  s.pass(2s);
}

bool bank_serves(RegionStage& s, NodeId at) {
  s.pass(10s);
  return s.rest(at, "GET", "/v1/kv/bank/k").body == "v";
}

bool shards_settle(RegionStage& s) {
  return s.soon([&] { return cluster::shard_moves(*s.state()).empty(); });
}

void recover_bank(RegionStage& s, NodeId at) {
  const auto response =
      s.rest(at, "POST", "/v1/shards/bank/recover", R"({"accept_data_loss":true})");
  INFO(response.body);
  REQUIRE(response.status == 200);
}

TEST_CASE("a strong bucket survives a node failure after the loss of a region",
          "[regions][r-recovery]") {
  for (const std::string layout : {"eu:2,us:1", "eu:2,us:3"}) {
    CAPTURE(layout);
    RegionStage s(in_regions("eu:3,us:3"), "");
    create_bank(s, layout);
    s.lose_power("us");
    s.pass(10s);
    lose_region(s, eu1, "us");
    if (layout == "eu:2,us:3") recover_bank(s, eu1);
    REQUIRE(shards_settle(s));
    CHECK(cluster::bucket(*s.state(), "bank").n == 3);
    CHECK(problems(*s.state()).empty());
    s.world.kill(eu1);
    CHECK(bank_serves(s, s.world.serving().front()));
  }
}

TEST_CASE("a strong bucket with two voters is reported until a third node joins",
          "[regions][r-recovery]") {
  RegionStage s(in_regions("eu:2,us:1"), "");
  create_bank(s, "eu:2,us:1");
  s.lose_power("us");
  s.pass(10s);
  lose_region(s, eu1, "us");
  CHECK(advises(s, eu1, "two_voters"));
  run_change(s, s.join("eu", 1).front());
  CHECK_FALSE(advises(s, eu1, "two_voters"));
}

TEST_CASE("a shard whose majority is behind a cut does not block the next replacement",
          "[regions][r-recovery]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  create_bank(s, "eu:1,us:2");
  s.write_keys(eu1, "k", 4);
  s.cut("us");
  NodeId eu{};
  for (const NodeId old : s.world.machines_in("eu")) eu = replace(s, {old});
  CHECK(s.state()->ended_changes.back().outcome == cluster::ChangeOutcome::partial);
  CHECK(s.state()->table.seats.at(eu1).weight == 0);
  CHECK(cluster::decode_state(encode_state(*s.state())).has_value());
  CHECK(bank_serves(s, s.first_in("us")));

  SECTION("the link returns") { s.heal(); }
  SECTION("the other region is lost, and the old nodes have the only copies") {
    s.lose_power("us");
    lose_region(s, eu, "us");
    recover_bank(s, eu);
  }
  REQUIRE(shards_settle(s));
  run_change(s, eu);
  CHECK(s.state()->ended_changes.back().outcome == cluster::ChangeOutcome::completed);
  for (const NodeId old : {eu1, NodeId{2}, NodeId{3}}) {
    CHECK(s.state()->removed.contains(old));
    if (s.world.running(old)) s.world.kill(old);
  }
  CHECK(bank_serves(s, eu));
  CHECK(s.missing_keys("k", 4).empty());
  required(s.world.carry_out(eu, cluster::TruncateBucket{"b"}, 20s));
  CHECK(cluster::decode_state(encode_state(*s.state())).has_value());
}

}  // namespace
}  // namespace ouro::node::region_recovery_test
