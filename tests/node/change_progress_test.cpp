// The bytes and time that nodes report during a change, against what happens in the simulator.
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node::change_progress_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId founder{1};
constexpr std::size_t value_count = 1500, value_size = 16 << 10;

/// A throttled join that takes about three minutes.
struct SlowJoin {
  explicit SlowJoin(std::uint32_t arcs)
      : nodes(1, {.nodes = 1, .arcs = arcs, .transfer_bytes_per_second = 128 << 10}) {
    REQUIRE(nodes.wait(30s, [&] { return nodes.ready(founder); }));
    for (std::size_t i = 0; i < value_count; ++i) {
      auto put = nodes.put(founder, {"b", std::to_string(i)}, std::string(value_size, 'v'),
                           std::nullopt, 5s);
      const auto outcome = sim::run(nodes.scheduler(), sim::outside, std::move(put), 10s);
      REQUIRE((outcome && *outcome && (**outcome).has_value()));
    }
    joiner = nodes.add();
    REQUIRE(nodes.wait(30s, [&] { return nodes.ready(joiner); }));
    const auto plan = nodes.plan(founder, 10s);
    REQUIRE(plan);
    CHECK(plan->bytes > value_count * value_size * 3 / 4);
    CHECK(plan->bytes < value_count * value_size * 4 / 3);
    REQUIRE(nodes.commit(founder, plan->hash, 10s));
  }

  cluster::Outstanding left(NodeId at) {
    World& world = nodes.machine(at).world();
    auto asking = nodes.node(at).administration().outstanding(world.control().clock().now() + 1s);
    const auto rest =
        sim::run(nodes.scheduler(), nodes.machine(at).world().life(), std::move(asking), 5s);
    REQUIRE(rest);
    return *rest;
  }

  SimCluster nodes;
  NodeId joiner{};
};

TEST_CASE("after a minute every node estimates the rest of a change within a factor of two") {
  for (const std::uint32_t arcs : {2U, 64U}) {
    CAPTURE(arcs);
    SlowJoin join(arcs);
    join.nodes.scheduler().run_for(60s);
    std::vector<std::pair<Instant, Duration>> estimates;
    do {
      REQUIRE(estimates.size() < 100);
      for (const NodeId at : {founder, join.joiner})
        estimates.emplace_back(join.nodes.clock().now(), join.left(at).seconds.value_or(0) * 1s);
    } while (!join.nodes.wait(20s, [&] { return !join.nodes.state(founder)->change; }));
    CHECK(estimates.size() >= 8);
    for (const auto& [at, estimate] : estimates) {
      const Duration actual = join.nodes.clock().now() - at;
      if (actual < 30s) continue;  // a few chunks
      CHECK(estimate / 1s >= actual / 2s);
      CHECK(estimate / 2s <= actual / 1s);
    }
  }
}

TEST_CASE("a change whose only source is down is reported as stalled") {
  SlowJoin join(2);
  join.nodes.scheduler().run_for(40s);
  CHECK_FALSE(join.left(join.joiner).stalled);
  join.nodes.kill(founder);
  join.nodes.scheduler().run_for(90s);
  CHECK(join.left(join.joiner).stalled);
  CHECK_FALSE(join.left(join.joiner).seconds);
}

TEST_CASE("an abort ends although the full disk of the new node keeps it from learning of it") {
  SimCluster nodes(1, {.nodes = 3, .arcs = 16, .transfer_bytes_per_second = 128 << 10});
  REQUIRE(nodes.wait(30s, [&] { return nodes.ready(founder); }));
  for (int i = 0; i < 300; ++i) {
    auto put = nodes.put(founder, {"b", std::to_string(i)}, std::string(value_size, 'v'),
                         std::nullopt, 5s);
    const auto outcome = sim::run(nodes.scheduler(), sim::outside, std::move(put), 10s);
    REQUIRE((outcome && *outcome && (**outcome).has_value()));
  }
  const NodeId joiner = nodes.add();
  REQUIRE(nodes.wait(30s, [&] { return nodes.ready(joiner); }));
  const auto plan = nodes.plan(founder, 10s);
  REQUIRE((plan && nodes.commit(founder, plan->hash, 10s)));
  const auto has_served_an_arc = [&] {
    const auto state = nodes.state(founder);
    return state->change && std::ranges::any_of(state->change->arcs, [&](const auto& move) {
             return move.phase == cluster::ArcPhase::after && move.session != 0;
           });
  };
  REQUIRE(nodes.wait(120s, has_served_an_arc));
  constexpr std::uint64_t large = 1 << 30;
  sim::FileSystem& disk = nodes.machine(joiner).disk();
  disk.set_capacity(large);
  disk.set_capacity(large - *disk.free_space("/") + 20'000);
  nodes.scheduler().run_for(5s);
  REQUIRE(nodes.carry_out(founder, cluster::Abort{nodes.state(founder)->change->id}, 5s));

  nodes.scheduler().run_for(30s);
  const auto incoming = sim::run(nodes.scheduler(), nodes.machine(joiner).world().life(),
                                 nodes.node(joiner).administration().incoming(), 5s);
  REQUIRE(incoming);
  for (const auto& arc : *incoming) CHECK(!arc.problem.contains("cluster lost"));
  CHECK(nodes.wait(600s, [&] { return !nodes.state(founder)->change; }));
  CHECK(nodes.state(joiner)->epoch < nodes.state(founder)->epoch);
}

}  // namespace
}  // namespace ouro::node::change_progress_test
