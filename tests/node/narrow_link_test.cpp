// Replicas catch up over a link on which one value takes longer than any timeout.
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

}  // namespace ouro::node::narrow_link_test
