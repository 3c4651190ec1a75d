#include "kv/model/replica_selector.hpp"

#include "base/random.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace ouro::kv::replica_selector_test {
namespace {

using namespace std::chrono_literals;
using Nodes = std::vector<NodeId>;
using Statuses = std::map<NodeId, PeerStatus>;

/// Nodes that `statuses` lacks are healthy.
ReplicaSelector selector_of(NodeId self, ReadDemand demand, Statuses statuses) {
  return {self, demand, [statuses](NodeId node) mutable { return statuses[node]; }};
}

Nodes order_of(const ReplicaSelector& selector) {
  const NodeList order = selector.order(Nodes{n0, n1, n2});
  return {order.begin(), order.end()};
}

Nodes key_order(NodeId self, Statuses statuses) {
  return order_of(selector_of(self, ReadDemand::key, std::move(statuses)));
}

Placed key_on_five_nodes() {
  cluster::Settings settings;
  settings.cluster = 1;
  for (std::uint32_t i = 1; i <= 5; ++i)
    settings.nodes.push_back({NodeId(i), "n" + std::to_string(i), "127.0.0.1", 1, 2, "", 1});
  return place(std::make_shared<const cluster::View>(first_view(settings)), {"b", "k"});
}

TEST_CASE("a read asks itself first, then who is there, then the others") {
  const PeerStatus down{.reachable = false};
  CHECK(key_order(n2, {{n0, down}}) == Nodes{n2, n1, n0});
  CHECK(key_order(n3, {{n0, down}, {n1, down}}) == Nodes{n2, n0, n1});
  CHECK(key_order(n2, {{n2, down}}) == Nodes{n2, n0, n1});
}

TEST_CASE("a read asks slow replicas last, and small differences do not count") {
  CHECK(key_order(n3, {{n0, {.latency = 50ms}}}) == Nodes{n1, n2, n0});
  CHECK(key_order(n3, {{n0, {.latency = 700us}}, {n1, {.latency = 100us}}}) == Nodes{n0, n1, n2});
  CHECK(key_order(n3, {{n0, {.latency = 9s}}, {n1, {.reachable = false}}}) == Nodes{n2, n0, n1});
}

TEST_CASE("a read asks who is behind after the others, unless they are slow") {
  const auto others_take = [](Duration time) {
    return Statuses{{n0, {.behind = true}}, {n1, {.latency = time}}, {n2, {.latency = time}}};
  };
  CHECK(key_order(n3, others_take(300us)) == Nodes{n1, n2, n0});
  CHECK(key_order(n3, others_take(5ms)) == Nodes{n1, n2, n0});
  CHECK(key_order(n3, others_take(80ms)) == Nodes{n0, n1, n2});
  CHECK(key_order(n0, others_take(300us)) == Nodes{n0, n1, n2});
}

TEST_CASE("a read asks itself last where its own disk is slow, and first among equals") {
  CHECK(key_order(n1, {{n1, {.latency = 300us}}}) == Nodes{n1, n0, n2});
  CHECK(key_order(n1, {{n1, {.latency = 50ms}}}) == Nodes{n0, n2, n1});
  CHECK(key_order(n1, {{n1, {.latency = 50ms}}, {n2, {.reachable = false}}}) == Nodes{n0, n1, n2});
}

TEST_CASE("a range read keeps its replicas until they are slow") {
  const auto after_keeping_n2 = [](PeerStatus status) {
    ReplicaSelector selector = selector_of(n3, ReadDemand::range, {{n2, status}});
    selector.keep(n2);
    return order_of(selector);
  };
  CHECK(after_keeping_n2({.behind = true, .latency = 15ms}) == Nodes{n2, n0, n1});
  CHECK(after_keeping_n2({.slow = true}) == Nodes{n0, n1, n2});
  CHECK(after_keeping_n2({.remote = true}) == Nodes{n0, n1, n2});
  CHECK(order_of(selector_of(n2, ReadDemand::range,
                             {{n0, {.slow = true}}, {n1, {.remote = true}}})) == Nodes{n2, n1, n0});
}

TEST_CASE("only a lookup leaves out mute nodes, and only reads of ranges or holders stuck ones") {
  const auto available = [](ReadDemand demand) {
    const Statuses statuses{
        {n0, {.mute = true}}, {n1, {.stuck = true}}, {n2, {.reachable = false}}};
    const NodeList nodes = selector_of(n3, demand, statuses).available(Nodes{n0, n1, n2});
    return Nodes(nodes.begin(), nodes.end());
  };
  CHECK(available(ReadDemand::key) == Nodes{n0, n1});
  CHECK(available(ReadDemand::every_holder) == Nodes{n0});
  CHECK(available(ReadDemand::lookup) == Nodes{n1});
  CHECK(available(ReadDemand::range) == Nodes{n0});
}

TEST_CASE("a selector sees a node's new status only after a refresh") {
  PeerStatus status;
  ReplicaSelector selector(n0, ReadDemand::range, [&status](NodeId) { return status; });
  CHECK(selector.is_prompt(n1));
  status.slow = true;
  CHECK(selector.is_prompt(n1));
  selector.refresh();
  CHECK_FALSE(selector.is_prompt(n1));
}

TEST_CASE("a read of a key asks the nodes that it avoids last") {
  const Placed placed = key_on_five_nodes();
  const NodeId first = placed.replicas.reads.front();
  const auto order =
      selector_of(n0, ReadDemand::key, {}).order_for_key(placed, quorums_of(placed, {}), {first});
  REQUIRE(order.size() == 3);
  CHECK(order.back().node == first);
}

TEST_CASE("any selection has each replica once, and fallback nodes only for missing ones") {
  const Placed placed = key_on_five_nodes();
  const auto replicas = placed.replicas.reads;
  for (const std::uint64_t seed : Seeds(2000, 500)) {
    CAPTURE(seed);
    SeededRandom random(seed);
    Statuses statuses;
    for (const cluster::Node& node : placed.view->nodes())
      statuses[node.id] = {!random.one_in(4),        random.one_in(4), random.one_in(4),
                           random.one_in(4),         random.one_in(4), random.one_in(4),
                           random.below(200) * 300us};
    const NodeId self{static_cast<std::uint32_t>(1 + random.below(5))};
    const auto demand = static_cast<ReadDemand>(random.below(4));
    ReplicaSelector selector = selector_of(self, demand, statuses);
    selector.keep(replicas[random.below(replicas.size())]);
    const auto is_available = [&](NodeId node) { return selector.is_available(node); };
    const auto is_prompt = [&](NodeId node) { return selector.is_prompt(node); };
    const NodeList order = selector.order(replicas);
    REQUIRE(std::ranges::is_permutation(order, replicas));
    REQUIRE(std::ranges::is_partitioned(order, is_available));
    if (demand == ReadDemand::range) REQUIRE(std::ranges::is_partitioned(order, is_prompt));

    Nodes primaries, fallbacks, wanted;
    const auto asked = selector.order_for_key(placed, quorums_of(placed, {}));
    for (const ReadReplica& replica : asked) {
      (replica.primary ? primaries : fallbacks).push_back(replica.node);
      REQUIRE(replica.local == (replica.node == self));
    }
    if (!std::ranges::all_of(replicas, is_available))
      for (const NodeId node : fallbacks_of(*placed.view, placed.arc, {}))
        if (is_available(node)) wanted.push_back(node);
    REQUIRE(std::ranges::equal(primaries, order));
    REQUIRE(fallbacks == wanted);
    REQUIRE(std::ranges::is_partitioned(asked, is_available, &ReadReplica::node));
  }
}

}  // namespace
}  // namespace ouro::kv::replica_selector_test
