// Replicas catch up over a link on which one value takes longer than any timeout, and periodic
// messages do not fill a slow link.
#include "tests/node/region_stage.hpp"

#include <cstddef>
#include <map>
#include <string>

namespace ouro::node::narrow_link_test {

using namespace std::chrono_literals;

constexpr std::size_t link_rate = 10'000;

/// Takes 70 s to cross the link.
std::string large_value() { return RegionStage::marker("k") + std::string(70 * link_rate, 'v'); }

TEST_CASE("an arc's chunk crosses a narrow link once", "[narrow]") {
  constexpr NodeId eu1{1}, us1{3};
  RegionStage s(in_regions("eu:2,us:1"), "eu:2,us:1");
  s.cut("us");
  REQUIRE(s.put(eu1, "k", large_value()));
  s.pass(10s);
  s.count_crossings(s.marker("k"));
  s.world.network().heal();
  s.world.network().narrow_sites(s.world.site_of("eu"), s.world.site_of("us"), link_rate, 1h);
  s.pass(100s);
  CHECK((s.held(us1, "k") == RegionStage::Values{large_value()}));
  CHECK(s.crossings == std::map<std::string, unsigned>{{"eu to us", 1}});
}

TEST_CASE("a hint is delivered over a narrow link", "[narrow]") {
  RegionStage s(in_regions("eu:4"), "eu:3");
  const auto replicas = s.replicas("k");
  const NodeId target = replicas.back();
  s.world.kill(target);
  s.pass(5s);
  REQUIRE(s.put(replicas.front(), "k", large_value()));
  REQUIRE(s.soon([&] { return s.hints()["eu for eu"] == 1; }));
  for (const NodeId from : s.world.nodes())
    s.world.network().set_quality(from, target, {.bytes_per_second = link_rate});
  s.world.start(target);
  // The target's ended boot is sealed during the first crossing, which is then rejected as stale.
  s.pass(2 * 70s + 15s);
  CHECK(s.hints()["eu for eu"] == 0);
  CHECK((s.held(target, "k") == RegionStage::Values{large_value()}));
}

TEST_CASE("the heartbeats of shards leave room for writes on a narrow link",
          "[narrow][heartbeats]") {
  constexpr NodeId eu1{1};
  SimClusterOptions options = in_regions("eu:3,us:3");
  options.loops = 2;
  options.region_link.delay = 90ms;
  RegionStage s(options, "");
  REQUIRE(s.rest(eu1, "PUT", "/v1/buckets/s",
                 R"({"conflict":"strong","shards":16,"regions":"eu:3,us:2"})")
              .status == 201);
  s.pass(5s);
  const auto eu = s.world.site_of("eu"), us = s.world.site_of("us");
  // Less than the heartbeats need at their full rate.
  s.world.network().narrow_sites(eu, us, 2 * link_rate, 1h);
  s.world.network().narrow_sites(us, eu, 2 * link_rate, 1h);
  s.pass(40s);
  for (int key = 0; key < 16; ++key)
    CHECK(s.rest(eu1, "PUT", "/v1/kv/s/" + std::to_string(key), "v").status == 201);
}

TEST_CASE("idle traffic does not grow on a link with a long round trip", "[narrow][idle-link]") {
  RegionStage s(in_regions("eu:2,us:1"), "");
  const auto eu = s.world.site_of("eu"), us = s.world.site_of("us");
  s.pass(10s);
  for (const NodeId from : s.world.machines_in("eu"))
    s.world.network().set_quality(from, s.first_in("us"), {.least = 600ms, .most = 600ms});
  const auto bytes_in = [&](Duration time) {
    const auto before = s.world.network().site_traffic(us, eu).bytes;
    s.pass(time);
    return s.world.network().site_traffic(us, eu).bytes - before;
  };
  const auto early = bytes_in(30s);
  s.pass(2min);
  CHECK(bytes_in(30s) < early * 5 / 4);
}

}  // namespace ouro::node::narrow_link_test
