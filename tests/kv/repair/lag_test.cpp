// Who was away knows that it may lack something, until what it missed is here.
#include "kv/replica/lag.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <chrono>

namespace ouro::kv::lag_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId peer{2};
const ArcId one{0, 3, 2}, other{1, 3, 2};
const std::array shared{one, other};

bool anybody(NodeId /*node*/) { return true; }
bool nobody(NodeId /*node*/) { return false; }

Missing missing(Instant since) {
  Missing some;
  some.update(DotSet{Dot{Actor{peer, 1}, 7}}, since);
  return some;
}

/// At `now` the clocks of the first arc were compared.
void compare(Lag& lag, const Missing& here, Instant now) {
  lag.compared(peer, one, here, now);
  lag.publish();
}

TEST_CASE("a node that has heard of nobody yet may lack anything") {
  Lag lag;
  CHECK(!lag.behind(one, anybody));
  lag.look(peer, shared, Instant(1s));
  lag.publish();
  CHECK(lag.behind(one, anybody));
  CHECK(lag.behind(other, anybody));
  CHECK(!lag.behind(one, nobody));
}

TEST_CASE("an arc is behind until what was missing at first has come") {
  Lag lag;
  lag.look(peer, shared, Instant(1s));
  compare(lag, missing(Instant(1s)), Instant(1s));
  CHECK(lag.behind(one, anybody));
  compare(lag, missing(Instant(1s)), Instant(2s));
  CHECK(lag.behind(one, anybody));
  SECTION("nothing is missing") { compare(lag, Missing(), Instant(3s)); }
  SECTION("only something newer is") { compare(lag, missing(Instant(3s)), Instant(3s)); }
  CHECK(!lag.behind(one, anybody));
  CHECK(lag.behind(other, anybody));
}

TEST_CASE("who hears of a peer again after some seconds begins anew") {
  Lag lag;
  lag.look(peer, shared, Instant(1s));
  compare(lag, Missing(), Instant(1s));
  lag.look(peer, shared, Instant(2s));
  lag.publish();
  CHECK(!lag.behind(one, anybody));
  lag.look(peer, shared, Instant(9s));
  lag.publish();
  CHECK(lag.behind(one, anybody));
}

TEST_CASE("what is not shared any more says nothing") {
  Lag lag;
  lag.look(peer, shared, Instant(1s));
  lag.keep({{peer, {other}}});
  lag.publish();
  CHECK(!lag.behind(one, anybody));
  CHECK(lag.behind(other, anybody));
  lag.keep({});
  lag.publish();
  CHECK(!lag.behind(other, anybody));
}

}  // namespace
}  // namespace ouro::kv::lag_test
