#include "cluster/relay/route_table.hpp"

#include "tests/support/catch.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

namespace ouro::cluster::route_table_test {
namespace {

using namespace std::chrono_literals;
using Outcome = RouteTable::Outcome;

constexpr NodeId relay{2}, spare{3}, target{900};
constexpr Instant start{};

std::vector<NodeId> ids(std::uint32_t first, std::uint32_t count) {
  std::vector<NodeId> nodes;
  nodes.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) nodes.push_back(NodeId{first + i});
  return nodes;
}

/// A table that has just found the route through `relay`.
RouteTable routed() {
  RouteTable table(0);
  REQUIRE(table.update({{relay}, {target}}, start).size() == 1);
  REQUIRE_FALSE(table.relay_for(target));
  table.probed({target, relay}, Outcome::answered, start);
  REQUIRE(table.relay_for(target) == relay);
  return table;
}

TEST_CASE("a route ends when the direct link is back") {
  RouteTable table = routed();
  CHECK(table.update({{relay, target}, {}}, start + 2s).empty());
  CHECK_FALSE(table.relay_for(target));
}

TEST_CASE("a route whose relay is gone is replaced at once") {
  RouteTable table = routed();
  const std::vector<Route> expected{{relay, spare}, {target, spare}};
  CHECK(table.update({{spare}, {relay, target}}, start + 1ms) == expected);
  CHECK_FALSE(table.relay_for(target));
}

TEST_CASE("a route survives a busy relay, but not a failed probe") {
  RouteTable table = routed();
  const RouteTable::Links links{{relay, spare}, {target}};
  CHECK(table.update(links, start + 900ms).empty());
  REQUIRE(table.update(links, start + 1s).size() == 1);
  table.probed({target, relay}, Outcome::busy, start + 1s);
  CHECK(table.relay_for(target) == relay);
  REQUIRE(table.update(links, start + 2s).size() == 1);
  table.probed({target, relay}, Outcome::failed, start + 2s);
  CHECK_FALSE(table.relay_for(target));
}

TEST_CASE("only a route that lasts is reported") {
  const RouteTable table = routed();
  CHECK(table.lasting(start + 2s).empty());
  CHECK(table.lasting(start + 3s).size() == 1);
}

TEST_CASE("the search for a dead node tries every relay, and slows down") {
  RouteTable table(7);
  const RouteTable::Links links{ids(1, 50), {target}};
  std::set<NodeId> tried;
  std::size_t probes = 0;
  for (Instant now = start; now < start + 60s; now += 200ms)
    for (const Route route : table.update(links, now)) {
      tried.insert(route.via);
      ++probes;
      table.probed(route, Outcome::failed, now);
    }
  CHECK(tried.size() == 50);
  CHECK(probes <= 100);
}

TEST_CASE("a relay through which the target called is tried first, without a pause") {
  RouteTable table(0);
  const RouteTable::Links links{ids(1, 50), {target}};
  for (const Route route : table.update(links, start)) table.probed(route, Outcome::failed, start);
  table.suggest({target, NodeId{40}}, start);
  CHECK(table.update(links, start).at(0).via == NodeId{40});
}

TEST_CASE("probes in flight are bounded, and every target gets its turn") {
  RouteTable table(0);
  const RouteTable::Links links{ids(1, 5), ids(100, 200)};
  std::set<NodeId> probed;
  for (Instant now = start; now < start + 5s; now += 200ms) {
    const std::vector<Route> probes = table.update(links, now);
    CHECK(probes.size() <= RouteTable::probes_max);
    CHECK(table.update(links, now).empty());
    for (const Route route : probes) {
      probed.insert(route.target);
      table.probed(route, Outcome::failed, now);
    }
  }
  CHECK(probed.size() == 200);
}

TEST_CASE("a relay in another region is tried last, and is replaced by one of this region",
          "[regions]") {
  RouteTable table(0);
  const RouteTable::Links links{
      {relay, spare}, {target}, {{spare, std::make_shared<RegionLink>()}}};
  const Route near{target, relay}, detour{target, spare};
  REQUIRE(table.update(links, start) == std::vector{near});
  table.probed(near, Outcome::failed, start);
  REQUIRE(table.update(links, start + 10s) == std::vector{detour, near});
  table.probed(near, Outcome::failed, start + 10s);
  table.probed(detour, Outcome::answered, start + 10s);
  CHECK(table.relay_for(target) == spare);
  REQUIRE(table.update(links, start + 20s) == std::vector{detour, near});
  table.probed(near, Outcome::answered, start + 20s);
  table.probed(detour, Outcome::answered, start + 20s);
  CHECK(table.relay_for(target) == relay);
}

TEST_CASE("the search for a cut-off region leaves probes for a member of this one", "[regions]") {
  RouteTable table(0);
  RouteTable::Links links{ids(2, 3), ids(100, 40)};
  const auto link = std::make_shared<RegionLink>();
  for (const NodeId node : links.down) links.remote.emplace(node, link);
  links.down.push_back(target);
  const std::vector<Route> probes = table.update(links, start);
  REQUIRE_FALSE(probes.empty());
  CHECK(probes.back().target == target);
}

}  // namespace
}  // namespace ouro::cluster::route_table_test
