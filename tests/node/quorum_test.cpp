// Consistency levels, sent through the REST API, while the lists of replicas change.
#include "kv/model/placed.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::node::quorum_test {
namespace {

using namespace std::chrono_literals;

struct Rest {
  explicit Rest(const SimClusterOptions& options) : world(1, options) {
    REQUIRE(world.wait(30s, [&] { return world.serving().size() == options.nodes; }));
  }

  /// Through the first node.
  unsigned status(const char* method, const std::string& target, std::string body = {}) {
    consistency::RestRequest request(method, target);
    request.body = std::move(body);
    request.timeout = 10s;
    const auto response =
        sim::run(world.scheduler(), sim::outside, transport.send(0, std::move(request)), 1min);
    return response ? response->status : 0;
  }
  std::shared_ptr<const cluster::View> view() { return world.node(NodeId(1)).metadata().view(); }

  SimCluster world;
  SimTransport transport{world};
};

TEST_CASE("a strict write needs three of five as soon as its arc has five replicas", "[quorum]") {
  SimClusterOptions options{.nodes = 5};
  options.transfer_bytes_per_second = 64 << 10;
  Rest t(options);
  REQUIRE(t.status("PUT", "/v1/buckets/b", R"({"placement":"/"})") == 201);
  SeededRandom random(1);
  for (int i = 0; i < 20; ++i) {  // one large arc keeps the change running
    std::string value(100'000, 0);
    std::ranges::generate(value, [&] { return static_cast<char>(random.next()); });
    REQUIRE(t.status("PUT", "/v1/kv/b/big/" + std::to_string(i), value) == 201);
  }
  cluster::SetBucket five{"b", t.view()->bucket("b"), cluster::BucketContent::some};
  five.properties.n = 5;
  REQUIRE(t.world.carry_out(NodeId(1), five, 10s));
  const auto moved_key = [&]() -> std::string {
    for (int i = 0; i < 20; ++i) {
      const kv::Placed placed = kv::place(t.view(), {"b", "k" + std::to_string(i)});
      if (t.view()->phase(placed.arc.arc) == cluster::ArcPhase::after)
        return "k" + std::to_string(i);
    }
    return {};
  };
  REQUIRE(t.world.wait(2min, [&] { return !moved_key().empty(); }));
  for (const unsigned node : {3U, 4U, 5U}) t.world.kill(NodeId(node));
  t.world.scheduler().run_for(5s);
  REQUIRE(t.view()->bucket("b").n == 3);
  const std::string target = "/v1/kv/b/" + moved_key() + "?consistency=strict";
  CHECK(t.status("PUT", target, "new") == 503);
  CHECK(t.status("GET", target) == 503);
}

TEST_CASE("every level works on a single node while a second one's join is staged", "[quorum]") {
  Rest t({.nodes = 1});
  t.world.add();
  REQUIRE(t.world.wait(30s, [&] { return t.view()->nodes().size() == 2; }));
  for (const std::string level : {"one", "quorum", "strict", "all"}) {
    CAPTURE(level);
    const std::string query = "?consistency=" + level;
    const std::string key = "/v1/kv/b/" + level;
    CHECK(t.status("PUT", key + query, "v") == 201);
    CHECK(t.status("GET", key + query) == 200);
    CHECK(t.status("GET", "/v1/kv/b" + query) == 200);
  }
}

}  // namespace
}  // namespace ouro::node::quorum_test
