#include "kv/feed/arc_activity.hpp"

#include "kv/feed/feed_source.hpp"
#include "tests/kv/transfer_fixture.hpp"
#include "tests/kv/transfer_steps.hpp"
#include "tests/support/catch.hpp"

namespace arc_activity_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using Hashes = std::vector<ClockHash>;
using Arcs = std::set<ring::Arc>;

}  // namespace

TEST_CASE("arcs whose clock changed since a number are named, the others not") {
  ArcActivity activity;
  activity.show(Hashes{{{3, 3, 16}, 1}, {{7, 3, 16}, 1}});
  const std::uint64_t then = activity.last();
  CHECK(activity.since(0, 16) == Arcs{3, 7});
  activity.show(Hashes{{{3, 3, 16}, 2}, {{4, 3, 16}, 1}, {{7, 3, 16}, 1}});
  CHECK(activity.since(then, 16) == Arcs{3, 4});
  const std::uint64_t now = activity.last();
  activity.show(Hashes{{{3, 3, 16}, 2}, {{4, 3, 16}, 1}, {{7, 3, 16}, 1}});
  CHECK(activity.last() == now);
  CHECK(activity.since(now, 16).empty());
}

TEST_CASE("the halves of an arc count as the arc, and the arc as both") {
  ArcActivity activity;
  activity.show(Hashes{{{3, 3, 16}, 1}});
  CHECK(activity.since(0, 32) == Arcs{6, 7});
  CHECK(activity.since(0, 8) == Arcs{1});
}

TEST_CASE("every write changes the hash of its arc") {
  Transfer t;
  std::uint64_t before = 0;
  for (int i = 0; i < 3; ++i) {
    if (i < 2)
      t.a().put(1, "value");
    else
      t.a().remove(1);
    const auto hashes = read_clock_hashes(t.a().db());
    REQUIRE(hashes.has_value());
    REQUIRE(hashes->size() == 1);
    CHECK(hashes->front().arc == arc1);
    CHECK(hashes->front().hash != before);
    before = hashes->front().hash;
  }
}

TEST_CASE("a change that is found at the deadline of a request is reported with its arc") {
  Transfer t;
  Clock& clock = t.a().world().loop(0).clock();
  constexpr std::uint64_t run = 1;
  const cluster::FixedMetadata metadata(t.view());
  FeedSource source({t.a().db(), t.a().lane(), metadata, clock, source_a, run});
  t.a().put(1, "value");
  const Activity activity = t.a().run(source.activity({run, 0}, clock.now()));
  REQUIRE(activity.last > 0);
  CHECK(activity.arcs == std::vector<ring::Arc>{arc1.arc});
}

}  // namespace arc_activity_test
