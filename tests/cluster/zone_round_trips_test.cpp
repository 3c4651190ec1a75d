#include "cluster/swim/zone_round_trips.hpp"

#include "tests/support/catch.hpp"

#include <chrono>

namespace ouro::cluster::swim::zone_round_trips_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId self{1}, local{2}, far{3}, also_far{4}, farthest{5};
constexpr Instant start{};

ZoneRoundTrips three_zones() {
  ZoneRoundTrips zones;
  zones.set_zones({{self, "a"}, {local, "a"}, {far, "b"}, {also_far, "b"}, {farthest, "c"}}, self);
  return zones;
}

TEST_CASE("the usual round trip is the lowest of the zone, capped, and zero within a zone") {
  ZoneRoundTrips zones = three_zones();
  CHECK(zones.usual(far) == 0ms);
  zones.add(local, 50ms, start);
  zones.add(far, 200ms, start);
  zones.add(also_far, 80ms, start);
  zones.add(farthest, 900ms, start);
  CHECK(zones.usual(local) == 0ms);
  CHECK(zones.usual(far) == 80ms);
  CHECK(zones.usual(farthest) == 300ms);
}

TEST_CASE("a low round trip is forgotten after an hour") {
  ZoneRoundTrips zones = three_zones();
  zones.add(far, 30ms, start);
  for (Instant now = start; now < start + 1h; now += 1min) zones.add(far, 150ms, now);
  CHECK(zones.usual(far) == 30ms);
  zones.add(far, 150ms, start + 1h);
  CHECK(zones.usual(far) == 150ms);
}

TEST_CASE("a change of members keeps what is known of the zones that remain") {
  ZoneRoundTrips zones = three_zones();
  zones.add(far, 80ms, start);
  zones.set_zones({{self, "a"}, {also_far, "b"}}, self);
  CHECK(zones.usual(also_far) == 80ms);
  CHECK(zones.usual(far) == 0ms);
}

}  // namespace
}  // namespace ouro::cluster::swim::zone_round_trips_test
