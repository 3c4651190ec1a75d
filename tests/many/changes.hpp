// A change of the cluster, while others list and watch.
#pragma once

#include "cluster/state/commands.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <chrono>

namespace ouro::node {

/// A node joins and takes arcs from the others; then there are twice as many arcs.
inline void join_and_double(SimCluster& cluster) {
  using namespace std::chrono_literals;
  const NodeId first{1};
  const NodeId machine = cluster.add();
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(machine); }));
  const auto plan = cluster.plan(first, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(cluster.commit(first, plan->hash, 10s).has_value());
  REQUIRE(cluster.wait(120s, [&] { return !cluster.state(first)->change; }));
  const std::uint32_t arcs = 2 * cluster.node(first).metadata().view()->ring().arc_count();
  REQUIRE(cluster.carry_out(first, cluster::DoubleArcs{arcs}, 10s).has_value());
}

}  // namespace ouro::node
