// What the failure detector costs, and how fast it is, in clusters of hundreds of nodes.
#include "tests/cluster/swim_network.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstdio>

namespace ouro::cluster::swim::swim_scale_test {
namespace {

constexpr NodeId victim{7};

struct Figures {
  double quiet_bytes, busy_bytes;              // per node and second, without and with a failure
  double first_suspect, first_dead, all_dead;  // seconds from the failure
};

double per_node_and_second(std::uint64_t bytes, std::size_t nodes, Duration time) {
  return static_cast<double>(bytes) / static_cast<double>(nodes) /
         std::chrono::duration<double>(time).count();
}

Figures measure(std::size_t nodes, std::uint64_t seed) {
  SwimNetwork network({.nodes = nodes, .seed = seed});
  network.run_for(5s);
  std::uint64_t before = network.bytes_sent();
  network.run_for(10s);
  Figures figures{};
  figures.quiet_bytes = per_node_and_second(network.bytes_sent() - before, nodes, 10s);

  before = network.bytes_sent();
  const Instant failed = network.now();
  network.log.clear();
  network.kill(victim);
  network.run_for(10s);
  figures.busy_bytes = per_node_and_second(network.bytes_sent() - before, nodes - 1, 10s);
  std::size_t dead = 0, others = 0;
  for (const SwimNetwork::Seen& seen : network.log) {
    others += seen.about != victim ? 1 : 0;
    const double time = std::chrono::duration<double>(seen.at - failed).count();
    if (seen.state == State::suspect && figures.first_suspect == 0) figures.first_suspect = time;
    if (seen.state != State::dead) continue;
    if (dead++ == 0) figures.first_dead = time;
    figures.all_dead = time;
  }
  CHECK(dead == nodes - 1);
  CHECK(others == 0);
  CHECK(network.all_see(victim, State::dead));
  return figures;
}

TEST_CASE("a thousand nodes see a failure within ten seconds, at the price of a hundred") {
  const std::uint64_t seed = 1;
  CAPTURE(seed);
  std::vector<Figures> all;
  for (const std::size_t nodes : {100, 300, 1000}) {
    CAPTURE(nodes);
    all.push_back(measure(nodes, seed));
    const Figures& f = all.back();
    std::printf(
        "%4zu nodes: %.0f bytes per node and second, %.0f in the 10 s of a failure; "
        "suspected after %.2f s, dead after %.2f s, for all after %.2f s\n",
        nodes, f.quiet_bytes, f.busy_bytes, f.first_suspect, f.first_dead, f.all_dead);
  }
  CHECK(all.back().all_dead <= 10);
  CHECK(all.back().quiet_bytes <= 1.2 * all.front().quiet_bytes);
  CHECK(all.back().quiet_bytes >= 0.8 * all.front().quiet_bytes);
  CHECK(all.back().busy_bytes <= 1.2 * all.front().busy_bytes);
}

// build/tests/cluster_test "[figures]": not in the suite, takes a minute.
TEST_CASE("how long a failure takes to be seen by all, over many seeds", "[.figures]") {
  for (const std::size_t nodes : {3, 10, 100, 1000}) {
    std::vector<double> first, all;
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
      SwimNetwork network({.nodes = nodes, .seed = seed});
      network.run_for(3s);
      const NodeId failing = network.ids()[seed % nodes];
      const Instant failed = network.now();
      network.kill(failing);
      network.log.clear();
      while (!network.all_see(failing, State::dead)) network.run_for(50ms);
      const auto seconds = [&](const SwimNetwork::Seen& seen) {
        return std::chrono::duration<double>(seen.at - failed).count();
      };
      first.push_back(seconds(network.log.front()));
      all.push_back(seconds(network.log.back()));
    }
    std::sort(first.begin(), first.end());
    std::sort(all.begin(), all.end());
    std::printf(
        "%4zu nodes, 200 seeds: suspected after %.2f s (median), %.2f s (worst); dead for "
        "all after %.2f s (median), %.2f s (99th of 100), %.2f s (worst)\n",
        nodes, first[100], first.back(), all[100], all[197], all.back());
    CHECK(all[197] <= 10);
  }
}

}  // namespace
}  // namespace ouro::cluster::swim::swim_scale_test
