// A read needs a coroutine only if it has to wait.
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

namespace ouro::node::cached_read_test {
namespace {

using namespace std::chrono_literals;

TEST_CASE(
    "a read that one replica's memory can answer is complete at once, and a quorum read later") {
  constexpr NodeId n1{1};
  SimCluster cluster(1, {});
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
  cluster.scheduler().run_for(3s);
  REQUIRE(
      sim::run(cluster.scheduler(), sim::outside, cluster.put(n1, {"b", "k"}, "v", {}, 5s), 10s));
  cluster.scheduler().run_for(1s);
  sim::SimWorld& world = cluster.machine(n1).world();
  for (const bool alone : {true, false}) {
    CAPTURE(alone);
    HttpRequest request;
    request.head.method = HttpMethod::get;
    request.head.target = alone ? "/v1/kv/b/k?r=1" : "/v1/kv/b/k";
    request.head.fields.emplace_back("Accept-Encoding", "gzip");
    request.received = world.loop(0).clock().now();
    HttpResponse response;
    Continuation rest = cluster.node(n1).http(0).start(request, response);
    REQUIRE(rest.valid() == !alone);
    const bool ended = alone || sim::run(cluster.scheduler(), world.life(), std::move(rest), 10s);
    REQUIRE(ended);
    CHECK(response.body.view() == "v");
    CHECK(response.fields.find("Ouro-Replicas") == (alone ? "1/3" : "2/3"));
  }
}

}  // namespace
}  // namespace ouro::node::cached_read_test
