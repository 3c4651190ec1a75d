// How cuts, losses and topology changes end.
#include "cluster/state/state_check.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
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

}  // namespace
}  // namespace ouro::node::region_recovery_test
