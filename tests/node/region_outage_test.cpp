// Changes, restarts and recovery while a region is away, and strong buckets over a slow link.
#include "cluster/state/state_check.hpp"
#include "node/recovery.hpp"
#include "strong/report.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace ouro::node::region_outage_test {
namespace {

using namespace std::chrono_literals;
using Values = RegionStage::Values;
using Counts = std::map<std::string, unsigned>;

constexpr NodeId eu1{1}, eu2{2}, us1{4}, us2{5}, us3{6};

/// The metadata majority is in eu.
struct Stage : RegionStage {
  Stage(SimClusterOptions options, std::string_view layout)
      : RegionStage(std::move(options), layout) {
    REQUIRE(voters().at("eu") == 3);
  }

  void create_strong(const std::string& properties) {
    const std::string body = R"({"conflict":"strong","shards":1,)" + properties + "}";
    const auto created = rest(eu1, "PUT", "/v1/buckets/strong", body);
    INFO(created.body);
    REQUIRE(created.status / 100 == 2);
  }
  std::string shard_leader() {
    for (const NodeId at : world.serving())
      for (const strong::ReplicaReport& replica : world.node(at).shard_report().replicas)
        if (replica.leads) return world.region_of(at);
    return {};
  }
  void increment(NodeId at) {
    kv::Put request{{"counter", "k"}, SharedBytes(std::string("1")), "", {}, {}, {}};
    request.update = kv::Update::add;
    REQUIRE(run(world.put(at, request, timeout)));
  }
};

TEST_CASE("a bucket in one region changes its replicas while another region is away",
          "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:3"), "eu:1");
  s.create("everywhere", "eu:3,us:3");
  s.write_keys(eu1, "k", 8);
  s.cut("us");
  s.change_layout("b", "eu:3");
  REQUIRE(s.soon([&] { return !s.world.state(eu1)->change && !s.state()->change; }));
  s.pass(1s);
  CHECK(s.replicas("k0").size() == 3);
  CHECK(s.missing_keys("k", 8).empty());
}

TEST_CASE("a registered node becomes ready without waiting for a region that is away",
          "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:3"), "");
  s.cut("us");
  s.world.kill(eu2);
  s.pass(4s);
  const Instant began = s.world.clock().now();
  s.world.start(eu2);
  REQUIRE(s.soon([&] { return s.world.ready(eu2); }));
  CHECK(s.world.clock().now() - began < 3s);
}

TEST_CASE("arcs are doubled while a region is away and writes", "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(us1, "before", 8);
  s.cut("us");
  REQUIRE(s.world.carry_out(eu1, cluster::DoubleArcs{8}, 5s));
  s.lose_power("us");
  REQUIRE(s.restart("us"));
  s.write_keys(eu1, "eu", 8);
  s.write_keys(us1, "us", 8);
  s.heal();
  REQUIRE(s.converges());
  s.write_keys(us1, "after", 8);
  REQUIRE(s.converges());
  for (const char* const prefix : {"before", "eu", "us", "after"})
    CHECK(s.missing_keys(prefix, 8).empty());
}

TEST_CASE("a bucket parts from a layout and leaves a region, and the others stay",
          "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.create("stays", "eu:3,us:3");
  s.write_keys(us1, "k", 8);
  REQUIRE(s.rest(us1, "PUT", "/v1/kv/stays/k", "v").status / 100 == 2);
  const unsigned shared = cluster::bucket(*s.state(), "b").family();
  s.change_layout("b", "eu:3");
  REQUIRE(s.change_ends());
  REQUIRE(s.converges());
  CHECK(cluster::parent_of(cluster::bucket(*s.state(), "b").family()) == shared);
  CHECK(s.missing_keys("k", 8).empty());
  s.cut("us");
  CHECK(s.rest(us2, "GET", "/v1/kv/stays/k").body == "v");
  CHECK_FALSE(s.get(us2, "k0", {}));
}

TEST_CASE("unregistered boots count increments and leave hints", "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:4"), "eu:3,us:3");
  s.create("counter", "eu:3,us:3",
           [](auto& bucket) { bucket.type = cluster::BucketType::counter; });
  s.increment(us1);
  s.cut("us");
  for (int round = 0; round < 2; ++round) {
    s.lose_power("us");
    const Instant began = s.world.clock().now();
    REQUIRE(s.restart("us"));
    for (const NodeId at : {us1, us2, us3, us1}) s.increment(at);
    CHECK(s.world.clock().now() - began < 8s);
  }
  const NodeId down = s.replicas("k0", "us").back();
  s.world.kill(down);
  s.pass(3s);
  s.write_keys(s.replicas("k0", "us").front(), "k", 1);
  CHECK(s.soon([&] { return s.hints()["us for us"] > 0; }));
  s.world.start(down);
  s.heal();
  REQUIRE(s.converges());
  s.increment(us1);
  REQUIRE(s.converges());
  CHECK(s.missing_keys("k", 1).empty());
  CHECK(s.rest(eu2, "GET", "/v1/kv/counter/k").body.starts_with("10"));
}

TEST_CASE("the minority region recovers the metadata and declares the other lost",
          "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(eu1, "old", 4);
  REQUIRE(s.converges());
  s.lose_power("eu");
  s.lose_power("us");
  REQUIRE(s.restart("us"));
  s.write_keys(us1, "unregistered", 4);
  s.lose_power("us");
  Takeover takeover;
  s.world.offline(us1, [&](engine::Db& meta) {
    const Result<Takeover> done = take_over(meta, 0xabcdef);
    REQUIRE(done);
    takeover = *done;
  });
  for (const NodeId follower : {us2, us3})
    s.world.offline(follower, [&](engine::Db& meta) { REQUIRE(wait_for(meta, takeover, false)); });
  REQUIRE(s.restart("us"));
  s.carry_out(cluster::LoseRegion{"eu", true});
  REQUIRE(s.change_ends());
  CHECK(problems(*s.state()).empty());
  CHECK(s.soon([&] { return s.voters() == Counts{{"us", 3}}; }));
  CHECK(s.rest(us2, "PUT", "/v1/kv/unconfigured/k", "v").status / 100 == 2);
  REQUIRE(s.converges());
  CHECK(s.missing_keys("old", 4).empty());
  CHECK(s.missing_keys("unregistered", 4).empty());
  CHECK(s.soon([&] { return !cluster::has_unclosed_boots(*s.state()); }));
}

TEST_CASE("a strong bucket serves in its region after a restart without the metadata majority",
          "[regions][r-moves]") {
  Stage s(in_regions("eu:3,us:3"), "");
  s.create_strong(R"("regions":"us:3")");
  REQUIRE(s.rest(us1, "PUT", "/v1/kv/strong/k", "before").status / 100 == 2);
  s.cut("us");
  s.lose_power("us");
  REQUIRE(s.restart("us"));
  CHECK(s.soon([&] { return s.rest(us2, "GET", "/v1/kv/strong/k").body == "before"; }));
  CHECK(s.rest(us3, "PUT", "/v1/kv/strong/k", "after").status / 100 == 2);
  CHECK(s.rest(us1, "GET", "/v1/kv/strong/k").body == "after");
}

TEST_CASE(
    "at a round trip of 300 ms, leaders are stable and the preferred one takes over under load",
    "[regions][r-moves]") {
  SimClusterOptions options = in_regions("eu:3,us:3");
  options.region_link.delay = 150ms;
  Stage s(options, "");
  const raft::Term term = s.world.group(eu1).term;
  s.create_strong(R"("regions":"eu:2,us:1","home":"us")");
  REQUIRE(s.soon([&] { return s.shard_leader() == "us"; }));
  s.pass(1s);
  for (int index = 0; index < 10; ++index)
    CHECK(s.rest(eu1, "PUT", "/v1/kv/strong/k", "v").status / 100 == 2);
  CHECK(s.world.group(us1).term == term);
  s.cut("us");
  REQUIRE(s.soon([&] { return s.shard_leader() == "eu"; }));
  s.world.network().heal();
  const Instant enough = s.world.clock().now() + 30s;
  while (s.shard_leader() != "us" && s.world.clock().now() < enough) {
    s.rest(eu1, "PUT", "/v1/kv/strong/k", "v");
    s.pass(40ms);
  }
  CHECK(s.shard_leader() == "us");
}

}  // namespace
}  // namespace ouro::node::region_outage_test
