// A write that was delayed, on a paused node or elsewhere, does not replace what came after it.
#include "kv/model/placed.hpp"
#include "kv/wire/wire.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/typed_buckets.hpp"
#include "tests/support/catch.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node::late_write_test {
namespace {

using namespace std::chrono_literals;
using Response = std::optional<kv::Outcome<kv::Written>>;

kv::Put value_put(std::string value) {
  return {{"b", "k"}, SharedBytes(std::move(value)), "text/plain", {}, {}, {}};
}

/// A cluster in which every clock has been steady for long enough to evict by it.
struct Cluster {
  explicit Cluster(unsigned nodes) : world(1, options(nodes)) {
    REQUIRE(create_typed_buckets(world));
    pass(130s);
  }

  static SimClusterOptions options(unsigned nodes) {
    SimClusterOptions made;
    made.nodes = nodes;
    made.conflicts = cluster::Conflicts::lww;
    return made;
  }

  void pass(Duration time) { world.scheduler().run_for(time); }

  /// The key's primaries. The first coordinates what other nodes receive.
  std::vector<NodeId> replicas(const kv::KeyName& name) {
    const kv::Placed placed = kv::place(world.node(NodeId{1}).metadata().view(), name);
    return {placed.replicas.writes.begin(), placed.replicas.writes.end()};
  }

  Response put(NodeId at, kv::Put request, Duration time = 1s) {
    return sim::run(world.scheduler(), sim::outside, world.put(at, std::move(request), time), 1min)
        .value();
  }

  /// The value once the replicas have converged; "absent" if there is none.
  std::string settled(const kv::KeyName& name) {
    pass(10s);
    REQUIRE(world.wait(2min, [this] { return world.whole(); }));
    const auto read =
        sim::run(world.scheduler(), sim::outside, world.get(NodeId{1}, name, 3, 3s), 10s);
    const kv::Found found = read.value().value().value();
    return found.values.empty() ? "absent" : std::string(found.values.front().value.view());
  }

  SimCluster world;
};

bool succeeded(const Response& response) { return response && response->has_value(); }

TEST_CASE("a forwarded write that arrives after its deadline is not applied", "[late]") {
  Cluster t(3);
  const std::vector<NodeId> replicas = t.replicas({"b", "k"});
  const NodeId origin = replicas[1];
  t.world.network().clog(origin, replicas[0], 1500ms);
  const Response first = t.put(origin, value_put("old"), 200ms);
  REQUIRE(first);
  REQUIRE((!*first && first->error().indeterminate));
  REQUIRE(succeeded(t.put(replicas[2], value_put("new"), 500ms)));
  CHECK(t.settled({"b", "k"}) == "new");
}

TEST_CASE("a coordinator whose clock is past the deadline gets the write again", "[late]") {
  Cluster t(3);
  const std::vector<NodeId> replicas = t.replicas({"b", "k"});
  // Within the tolerance, so the node keeps to its own clock.
  t.world.machine(replicas[0]).wall().jump(400ms);
  t.pass(5s);
  CHECK(succeeded(t.put(replicas[1], value_put("value"), 300ms)));
  CHECK(t.settled({"b", "k"}) == "value");
}

}  // namespace
}  // namespace ouro::node::late_write_test
