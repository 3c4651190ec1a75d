// Failure detectors in two regions with a slow link between them.
#include "tests/cluster/swim_network.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstdint>
#include <set>

namespace ouro::cluster::swim::swim_regions_test {
namespace {

constexpr NodeId eu1{1}, eu2{2}, eu3{3}, us1{4}, us2{5}, us3{6};
constexpr std::uint64_t seeds = 10;

RegionId region_of(NodeId node) { return node < us1 ? RegionId{0} : RegionId{1}; }

Regions regions() {
  Regions all;
  for (const NodeId node : {eu1, eu2, eu3, us1, us2, us3}) all[node] = region_of(node);
  return all;
}

/// Three nodes in each region. `aware`: the detectors are given the regions.
struct TwoRegions : SwimNetwork {
  TwoRegions(std::uint64_t seed, Duration round_trip, bool aware = true)
      : SwimNetwork({.nodes = 6, .seed = seed}) {
    Zones zones;
    for (const NodeId node : ids()) zones[node] = node < us1 ? "eu" : "us";
    for (const NodeId node : ids()) {
      core(node).set_zones(zones);
      if (aware) core(node).set_regions(regions());
      for (const NodeId other : ids())
        if (region_of(node) != region_of(other)) add_distance(node, other, round_trip / 2);
    }
    run_for(20s);
  }

  void cut_link(bool both_ways = true) {
    for (const NodeId eu : {eu1, eu2, eu3})
      for (const NodeId us : {us1, us2, us3}) {
        cut(eu, us);
        if (both_ways) cut(us, eu);
      }
  }

  /// Runs for `time`, and returns the highest local health score of any node.
  unsigned worst_health(Duration time) {
    unsigned worst = 0;
    for (const Instant end = now() + time; now() < end; run_for(100ms))
      for (const NodeId node : ids()) worst = std::max(worst, core(node).local_health());
    return worst;
  }
};

TEST_CASE("the distance is the round trip to another region, and at most 300 ms", "[regions]") {
  TwoRegions near(1, 80ms);
  CHECK(near.core(eu1).distance(eu2) == Duration());
  CHECK(near.core(eu1).distance(us2) >= 80ms);
  CHECK(near.core(eu1).distance(us2) < 85ms);
  CHECK(TwoRegions(1, 350ms).core(eu1).distance(us2) == 300ms);
}

TEST_CASE("the members of a distant region are neither suspected nor degraded", "[regions]") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    TwoRegions network(seed, 300ms);
    network.log.clear();
    CHECK(network.worst_health(60s) == 0);
    CHECK(network.log.empty());
    network.kill(us1);
    network.run_for(15s);
    CHECK(network.all_see(us1, State::dead));
  }
}

TEST_CASE("a cut between regions does not raise the local health score", "[regions]") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    TwoRegions network(seed, 80ms);
    network.cut_link(seed % 2 == 0);
    CHECK(network.worst_health(30s) == 0);
    CHECK(network.seen(eu1, us1).state == State::dead);
    network.heal();
    CHECK(network.worst_health(30s) == 0);
  }
  TwoRegions unaware(1, 80ms, false);
  unaware.cut_link();
  CHECK(unaware.worst_health(30s) > 0);
}

TEST_CASE("what one region concluded during a cut takes down no member within the other",
          "[regions]") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    TwoRegions network(seed, 80ms);
    network.cut_link(seed % 2 == 0);
    network.run_for(30s);
    network.heal();
    network.run_for(30s);
    for (const NodeId node : network.ids()) CHECK(network.all_see(node, State::alive));
    CHECK(std::ranges::none_of(network.log, [](const SwimNetwork::Seen& seen) {
      return seen.state != State::alive && region_of(seen.by) == region_of(seen.about);
    }));
  }
}

TEST_CASE("indirect probes go through the region of their target", "[regions]") {
  SeededRandom random(1);
  const Instant start{1h};
  for (const NodeId target : {eu2, us1}) {
    Swim swim({}, eu1, 1, random, start);
    swim.set_members({eu1, eu2, eu3, us1, us2, us3}, start);
    swim.set_regions(regions());
    swim.probe_now(target, start);
    while (swim.next_due() <= start + 500ms) swim.tick(std::max(start, swim.next_due()));
    std::set<NodeId> helpers;
    for (const Envelope& sent : swim.take_packets())
      if (sent.packet.kind == PacketKind::ping_req && sent.packet.target == target)
        helpers.insert(sent.to);
    CHECK(helpers == (target == eu2 ? std::set{eu3} : std::set{us2, us3}));
  }
}

}  // namespace
}  // namespace ouro::cluster::swim::swim_regions_test
