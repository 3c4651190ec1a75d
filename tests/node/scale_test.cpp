// What whole nodes say to each other while nobody asks anything, in small and large clusters.
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdio>

namespace ouro::node::scale_test {
namespace {

using namespace std::chrono_literals;

/// Per node and second, without the pings of idle connections, which the simulator has not.
double idle_bytes(unsigned nodes) {
  SimClusterOptions options;
  options.nodes = nodes;
  options.arcs = std::bit_ceil(4 * nodes);
  SimCluster cluster(1, options);
  const auto all_ready = [&] {
    return std::ranges::all_of(cluster.nodes(), [&](NodeId id) { return cluster.ready(id); });
  };
  REQUIRE(cluster.wait(60s, all_ready));
  cluster.scheduler().run_for(20s);  // a start is news for a while
  const std::uint64_t before = cluster.network().bytes_sent();
  cluster.scheduler().run_for(10s);
  return static_cast<double>(cluster.network().bytes_sent() - before) / nodes / 10;
}

TEST_CASE("idle nodes say no more to each other in a larger cluster") {
  const double few = idle_bytes(20), many = idle_bytes(60);
  std::printf("20 nodes: %.0f bytes per node and second, 60 nodes: %.0f\n", few, many);
  CHECK(many <= 1.2 * few);
}

}  // namespace
}  // namespace ouro::node::scale_test
