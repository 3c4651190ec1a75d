// Joins that seed their arcs, under writes, crashes and an abort.
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::node::seeding_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId founder{1};
constexpr int key_count = 200;

SimClusterOptions slow_seeds() {
  SimClusterOptions options{.nodes = 1, .arcs = 32, .transfer_bytes_per_second = 8 << 10};
  options.repair.chunk_keys = options.repair.seed_chunk_keys = 2;
  options.repair.seed_bytes = 0;
  options.configure = [](NodeId, NodeConfig& config) { config.scrub_bytes_per_second = 0; };
  return options;
}

/// A second node is in the middle of a seed. Each write to an arc that has started needs it.
struct SeedingJoin : RegionStage {
  SeedingJoin() : RegionStage(slow_seeds(), "") {
    write_keys(founder, "old", key_count);
    joiner = join("", 1).front();
    commit();
    while (!is_seeding()) pass(20ms);
  }

  bool is_seeding() {
    auto asking = world.node(joiner).administration().incoming();
    const auto arcs =
        sim::run(world.scheduler(), world.machine(joiner).world().life(), std::move(asking), 5s);
    REQUIRE((arcs && state()->change));
    return std::ranges::any_of(*arcs,
                               [](const auto& arc) { return arc.session == 0 && arc.keys > 0; });
  }

  NodeId joiner{};
};

TEST_CASE("writes succeed and reach the new replica while it seeds", "[seed]") {
  SeedingJoin s;
  for (int round = 0; round < 20; ++round) {
    s.write_keys(founder, std::to_string(round) + "-", 5);
    s.pass(200ms);
  }
  REQUIRE(s.change_ends());
  CHECK(s.missing_keys("old", key_count).empty());
  for (int round = 0; round < 20; ++round)
    CHECK(s.missing_keys(std::to_string(round) + "-", 5).empty());
}

TEST_CASE("a join ends with all keys after either node crashes during a seed", "[seed]") {
  for (const bool source : {false, true}) {
    SeedingJoin s;
    const NodeId victim = source ? founder : s.joiner;
    s.world.power_loss(victim, {});
    s.world.start(victim);
    REQUIRE(s.soon([&] { return s.world.ready(victim); }));
    REQUIRE(s.change_ends());
    CHECK(s.missing_keys("old", key_count).empty());
  }
}

TEST_CASE("an abort during a seed loses no key", "[seed]") {
  SeedingJoin s;
  REQUIRE(s.world.carry_out(founder, cluster::Abort{s.state()->change->id}, 5s));
  REQUIRE(s.change_ends());
  s.pass(30s);
  CHECK(s.missing_keys("old", key_count).empty());
}

}  // namespace
}  // namespace ouro::node::seeding_test
