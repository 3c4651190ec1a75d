// Where the time of a followed request goes, in a simulated cluster of three.
#include "runtime/trace.hpp"

#include "kv/model/placed.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::node::trace_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1};
const TraceContext client{1, 2, 3, true};

class Spans final : public SpanSink {
 public:
  Spans() { wanted = true; }
  void take(Span span) override { all.push_back(std::move(span)); }

  /// The names on the way from a span up to the client's, such as "storage < replica < coordinate".
  std::string way_up(const Span& span) const {
    if (span.parent == client.span) return span.name;
    const auto up =
        std::ranges::find(all, span.parent, [](const Span& s) { return s.context.span; });
    return span.name + " < " + (up == all.end() ? "nowhere" : way_up(*up));
  }
  std::vector<std::string> ways() const {
    std::vector<std::string> ways;
    for (const Span& span : all) ways.push_back(way_up(span));
    std::ranges::sort(ways);
    return ways;
  }
  std::vector<Span> all;
};

struct Traced {
  Spans spans;
  SimCluster cluster{1, {.nodes = 3, .n = 3, .loops = 2, .arcs = 16, .spans = &spans}};
  kv::Journey journey;

  Traced() {
    cluster.scheduler().run_for(3s);
    journey.trace = client;
  }

  /// A client's request at n1, and what goes on after its answer.
  template <class Request, class Answer>
  void ask(Request request, Task<Answer> (kv::Coordinator::*verb)(Request, kv::Journey*)) {
    sim::SimWorld& world = cluster.machine(n1).world();
    request.deadline = world.loop(0).clock().now() + 2s;
    Task<Answer> task = (cluster.node(n1).coordinator(0).*verb)(std::move(request), &journey);
    const auto answer = sim::run(cluster.scheduler(), world.life(), std::move(task), 10s);
    REQUIRE(answer.has_value());
    CHECK(answer->has_value());
    cluster.scheduler().run_for(1s);
  }

  /// Of a key that n1 coordinates itself, or not.
  kv::KeyName put(bool here) {
    kv::Put request;
    for (int i = 0;; ++i) {
      request.name = {"b", "k" + std::to_string(i)};
      const kv::Placed placed = kv::place(cluster.node(n1).metadata().view(), request.name);
      if ((placed.replicas.writes.front() == n1) == here) break;
    }
    kv::KeyName name = request.name;
    ask(std::move(request), &kv::Coordinator::put);
    return name;
  }
};

TEST_CASE("a write is a tree: its coordinator, the replicas, and the disk of each") {
  Traced traced;
  traced.put(true);
  const std::string replica = "replica < coordinate";
  CHECK(traced.spans.ways() ==
        std::vector<std::string>{"coordinate", replica, replica, "storage < coordinate",
                                 "storage < " + replica, "storage < " + replica});
  CHECK(traced.journey.coordinate >= traced.journey.storage);
  CHECK(traced.journey.storage > 0ns);
  CHECK(traced.journey.replica > 0ns);
}

TEST_CASE("a write that another node coordinates goes on there in the same trace") {
  Traced traced;
  traced.put(false);
  const std::string there = "coordinate < forward < coordinate";
  const std::vector<std::string> ways = traced.spans.ways();
  CHECK(std::ranges::count(ways, there) == 1);
  CHECK(std::ranges::count(ways, "storage < " + there) == 1);
  CHECK(std::ranges::count(ways, "storage < replica < " + there) == 2);
  CHECK(traced.journey.storage > 0ns);  // told by the other node
}

TEST_CASE("a read shows whom it asked") {
  Traced traced;
  kv::Get request;
  request.name = traced.put(true);
  traced.spans.all.clear();
  traced.journey.trace = client;
  traced.ask(std::move(request), &kv::Coordinator::get);
  CHECK(traced.spans.ways() == std::vector<std::string>{"coordinate", "replica < coordinate",
                                                        "storage < coordinate",
                                                        "storage < replica < coordinate"});
}

TEST_CASE("nobody hears of requests that nobody follows") {
  Traced traced;
  traced.journey.trace = {};
  traced.put(true);
  CHECK(traced.spans.all.empty());
  CHECK(traced.journey.coordinate > 0ns);
}

}  // namespace
}  // namespace ouro::node::trace_test
