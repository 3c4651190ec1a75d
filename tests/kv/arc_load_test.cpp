#include "kv/flow/arc_load.hpp"

#include "tests/support/catch.hpp"

namespace ouro::kv::arc_load_test {
namespace {

using namespace std::chrono_literals;

constexpr ArcId arc_of_16(ring::Arc arc) { return {arc, 3, 16}; }

TEST_CASE("what an arc is asked is told by the second, for ten seconds at least") {
  ArcLoad load{Instant(0s)};
  const auto ask = [&](Duration at) {
    load.turn(Instant(at));
    for (int i = 0; i < 20; ++i) load.read(arc_of_16(5));
    load.write(arc_of_16(15));
  };
  for (int second = 0; second < 10; ++second) ask(std::chrono::seconds(second));
  load.turn(Instant(10s));
  const auto rates = load.rates(Instant(10s));
  REQUIRE(rates.size() == 16);
  CHECK(rates[5].reads == 20);
  CHECK(rates[15].writes == 1);
  CHECK(rates[0].reads == 0);

  load.turn(Instant(20s));
  CHECK(load.rates(Instant(20s))[5].reads == 0);
}

TEST_CASE("when the arcs are doubled counting goes on with the new ones") {
  ArcLoad load{Instant(0s)};
  load.read(arc_of_16(5));
  load.read({11, 3, 32});
  load.read(arc_of_16(5));  // began before
  const auto rates = load.rates(Instant(1s));
  REQUIRE(rates.size() == 32);
  CHECK(rates[11].reads == 1);
  CHECK(rates[10].reads == 1);
}

}  // namespace
}  // namespace ouro::kv::arc_load_test
