// Failure detectors among loss, pauses, cuts and slow nodes.
#include "tests/cluster/swim_network.hpp"
#include "tests/support/catch.hpp"

#include <cstdio>

namespace ouro::cluster::swim::swim_faults_test {
namespace {

constexpr NodeId n1{1}, n2{2}, n3{3};
constexpr std::uint64_t seeds = 10;

bool anybody(NodeId) { return true; }

TEST_CASE("every failure is seen by everybody, under loss too") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 20, .seed = seed, .loss_permille = 100});
    network.run_for(5s);
    for (std::uint32_t id = 1; id <= 5; ++id) network.kill(NodeId(id));
    network.run_for(30s);
    for (std::uint32_t id = 1; id <= 5; ++id) CHECK(network.all_see(NodeId(id), State::dead));
    for (std::uint32_t id = 6; id <= 20; ++id) CHECK(network.all_see(NodeId(id), State::alive));
  }
}

TEST_CASE("a process that is killed among three is dead within three seconds") {
  for (std::uint64_t seed = 1; seed <= 5 * seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 3, .seed = seed, .refuses = true});
    network.run_for(5s);
    network.kill(n3);
    network.act(n1,
                [&](Swim& core) { core.probe_now(n3, network.now()); });  // its connection broke
    network.run_for(3s);
    CHECK(network.all_see(n3, State::dead));
    CHECK(network.all_see(n2, State::alive));
  }
}

TEST_CASE("nobody dies of one packet in ten being lost") {
  std::size_t suspicions = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 50, .seed = seed, .loss_permille = 100});
    network.run_for(120s);
    CHECK(network.deaths_of(anybody) == 0);
    suspicions += network.log.size();
  }
  CHECK(suspicions > 0);  // it was refutation that saved them
}

// Every tenth of 100 nodes stands still for seconds, runs for a moment, stands still again.
std::size_t wrong_deaths(std::uint64_t seed, Settings settings) {
  SwimNetwork network({.nodes = 100, .seed = seed, .settings = settings, .most = 20ms});
  const auto sick = [](NodeId node) { return to_integer(node) % 10 == 0; };
  network.run_for(5s);
  SeededRandom random(seed);
  for (int round = 0; round < 10; ++round) {
    const auto time = std::chrono::milliseconds(3000 + random.below(5000));
    for (const NodeId node : network.ids())
      if (sick(node)) network.pause(node, time);
    network.run_for(time + 20ms);
  }
  return network.deaths_of([&](NodeId node) { return !sick(node); });
}

TEST_CASE("nodes that stand still for seconds do not kill those that are well") {
  std::size_t without = 0;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    CHECK(wrong_deaths(seed, {}) == 0);
    without += wrong_deaths(seed, {.local_health_max = 0});
  }
  std::printf(
      "wrong deaths among 90 well nodes beside 10 that stand still: 0 with local health, "
      "%zu without\n",
      without);
  CHECK(without > 0);  // Lifeguard's point
}

TEST_CASE("a node that was paused is itself again after its pause") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 10, .seed = seed});
    network.run_for(5s);
    network.pause(n1, 15s);
    network.run_for(14s);
    CHECK(network.seen(n2, n1).state == State::dead);
    network.run_for(6s);
    CHECK(network.all_see(n1, State::alive));
    CHECK(network.deaths_of([](NodeId node) { return node != n1; }) == 0);
  }
}

TEST_CASE("a restart beats every rumour about the run before it") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 5, .seed = seed});
    network.run_for(5s);
    for (int boot = 2; boot <= 4; ++boot) {
      network.kill(n1);
      network.run_for(boot == 3 ? 1500ms : 10s);  // once while it is only suspected
      network.start(n1);
      network.run_for(3s);
      CHECK(network.all_see(n1, State::alive));
      CHECK(network.seen(n2, n1).report.run == 1000u + static_cast<unsigned>(boot));
    }
    network.log.clear();
    network.run_for(20s);
    CHECK(network.log.empty());
  }
}

TEST_CASE("a cut between two nodes harms neither, because others ask for them") {
  const auto suspicions = [](std::uint64_t seed, unsigned indirect_probes, bool both_ways) {
    SwimNetwork network(
        {.nodes = 6, .seed = seed, .settings = {.indirect_probes = indirect_probes}});
    network.run_for(5s);
    network.cut(n1, n2);
    if (both_ways) network.cut(n2, n1);
    network.run_for(60s);
    return network.log.size();
  };
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    CHECK(suspicions(seed, 3, false) == 0);
    CHECK(suspicions(seed, 3, true) == 0);
    CHECK(suspicions(seed, 0, false) > 0);
  }
}

TEST_CASE("the sides of a partition give each other up and find each other again") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 10, .seed = seed});
    network.run_for(5s);
    for (const NodeId left : network.ids())
      for (const NodeId right : network.ids())
        if ((to_integer(left) <= 4) != (to_integer(right) <= 4)) network.cut(left, right);
    network.run_for(40s);
    CHECK(network.seen(n1, NodeId(10)).state == State::dead);
    CHECK(network.seen(NodeId(10), n1).state == State::dead);
    CHECK(network.seen(n1, n2).state == State::alive);
    network.heal();
    network.run_for(15s);
    for (const NodeId node : network.ids()) CHECK(network.all_see(node, State::alive));
  }
}

TEST_CASE("a slow node is degraded and not dead") {
  for (const Duration delay : {300ms, 600ms, 900ms}) {
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      CAPTURE(seed, delay.count());
      SwimNetwork network({.nodes = 5, .seed = seed});
      network.run_for(5s);
      network.slow_down(n1, delay);
      network.run_for(30s);
      for (const NodeId node : network.ids())
        if (node != n1) CHECK(network.seen(node, n1).degraded());
      network.slow_down(n1, 0ms);
      network.run_for(60s);
      for (const NodeId node : network.ids())
        if (node != n1) CHECK_FALSE(network.seen(node, n1).degraded());
      CHECK(network.deaths_of(anybody) == 0);
    }
  }
}

TEST_CASE("what a node says of itself reaches everybody") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    SwimNetwork network({.nodes = 10, .seed = seed});
    network.run_for(5s);
    network.act(n1, [](Swim& core) {
      core.set_report(77, 1001);
      core.set_health(health_disk_stall);
    });
    network.run_for(8s);
    for (const NodeId node : network.ids()) {
      if (node == n1) continue;
      CHECK(network.seen(node, n1).report.epoch == 77);
      CHECK(network.seen(node, n1).degraded());
      CHECK(network.seen(node, n1).state == State::alive);
    }
  }
}

TEST_CASE("a seed decides everything") {
  const auto run = [](std::uint64_t seed) {
    SwimNetwork network({.nodes = 20, .seed = seed, .loss_permille = 200});
    network.run_for(30s);
    return std::pair(network.bytes_sent(), network.log.size());
  };
  CHECK(run(3) == run(3));
  CHECK(run(3) != run(4));
}

}  // namespace
}  // namespace ouro::cluster::swim::swim_faults_test
