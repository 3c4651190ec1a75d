#include "kv/model/types/counter.hpp"

#include "base/random.hpp"
#include "kv/model/types/member_key.hpp"
#include "tests/kv/types/typed_replica.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <limits>
#include <map>
#include <set>

namespace ouro::kv::counter_test {
namespace {

constexpr std::int64_t largest = std::numeric_limits<std::int64_t>::max();

/// The next boot gets the same slot, which the metadata allows once the last one is closed.
void restart(TypedReplica& replica, bool knows_of_closing) {
  if (knows_of_closing) replica.seen.add_closed(replica.self);
  const Actor previous = replica.self;
  ++replica.self.boot;
  replica.counter = 0;
  replica.slot = {to_integer(previous.node), previous.node, replica.self.boot,
                  replica.self.boot,         previous.node, previous.boot};
}

TEST_CASE("100, a delete and a concurrent increment of 1 give 1") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(100));
  synchronize(a, b);
  REQUIRE(b.reset());
  CHECK(b.text() == "absent");
  REQUIRE(a.add(1));
  synchronize(a, b);
  CHECK(a.text() == "1");
  REQUIRE(a.add(-3));
  CHECK((a.text() == "-2" && a.object.live.size() == 1));
}

TEST_CASE("an expired share keeps its floors") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(100));
  synchronize(a, b);
  REQUIRE(b.reset());
  REQUIRE(b.add(5, {"", 10}));
  REQUIRE(a.add(1));
  a.now = b.now += 10 * one_second;
  CHECK(drop_expired(b.object, cluster::Conflicts::siblings, b.now) == 1);
  synchronize(a, b);
  CHECK(a.text() == "1");
}

TEST_CASE("an increment sets the expiry only when it creates the counter") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(1, {"", 10}));
  a.now = b.now += 6 * one_second;
  synchronize(a, b);
  REQUIRE(b.add(2, {"", 10}));
  CHECK(b.text() == "3");
  b.now += 4 * one_second;
  CHECK(b.text() == "absent");
  Object dropped = b.object;
  drop_expired(dropped, cluster::Conflicts::siblings, b.now);
  CHECK(dropped.empty());
  REQUIRE(b.add(4, {"", 10}));
  CHECK((b.text() == "4" && b.object.live.size() == 1));
}

TEST_CASE("shares that were created concurrently expire separately, also after more increments") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(1000));
  REQUIRE(b.add(1, {"", 20}));
  synchronize(a, b);
  REQUIRE(a.add(10));
  a.now = b.now += 20 * one_second;
  synchronize(a, b);
  CHECK(a.text() == "1010");
}

TEST_CASE("a write while the clock is ahead destroys no part that it does not name") {
  TypedReplica a(1);
  TypedReplica b(2);
  TypedReplica document(3);
  REQUIRE(a.add(10, {"", 100}));
  b.pull(a);
  REQUIRE(document.patch(R"({"x":1,"y":1})", {"", 100}));
  for (TypedReplica* const replica : {&b, &document})
    replica->now += replica->clock_error = 1000 * one_second;
  REQUIRE(b.add(1));
  REQUIRE(document.patch(R"({"y":null,"z":1})"));
  CHECK((b.text() == "1" && document.text() == R"({"z":1})"));
  b.now = document.now = a.now;
  CHECK((b.text() == "11" && document.text() == R"({"x":1,"z":1})"));
}

TEST_CASE("a request that was applied twice counts once, also after its records are evicted") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(1000, {"twice"}));
  REQUIRE(a.add(1000, {"twice"}));
  CHECK(a.add(7, {"twice"}).error().code == ErrorCode::denied);
  CHECK(a.reset({"twice"}).error().code == ErrorCode::denied);
  REQUIRE(b.add(1000, {"twice"}));
  synchronize(a, b);
  CHECK(a.text() == "1000");
  for (int i = 0; i < 300; ++i) {
    REQUIRE(a.add(1, {"a" + std::to_string(i)}));
    REQUIRE(b.add(1, {"b" + std::to_string(i)}));
  }
  synchronize(a, b);
  CHECK(a.text() == "1600");
}

TEST_CASE("a retried delete spares later increments, and a retried increment stays deleted") {
  TypedReplica a(1);
  REQUIRE(a.add(1, {"add"}));
  REQUIRE(a.reset({"delete"}));
  REQUIRE(a.add(1, {"add"}));
  CHECK(a.text() == "absent");
  REQUIRE(a.add(2));
  REQUIRE(a.reset({"delete"}));
  CHECK(a.text() == "2");
}

TEST_CASE("an increment that would leave 64 bits fails, and concurrent ones are summed exactly") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(largest));
  CHECK(!a.add(1));
  REQUIRE(b.add(largest));
  synchronize(a, b);
  CHECK(a.text() == "18446744073709551614");
  CHECK(!a.add(1));
  REQUIRE(a.add(-1));
  TypedReplica c(3);
  REQUIRE(c.add(-largest - 1));
  CHECK((c.text() == "-9223372036854775808" && !c.add(-1)));
  REQUIRE(c.write({CounterUpdate{true, parse_decimal("-18446744073709551614")}}, {}, {}));
  synchronize(b, c);
  CHECK(b.text() == "0");
}

TEST_CASE("a counter that is deleted between two attempts of an add stays deleted") {
  TypedReplica a(1), b(2);
  if (GENERATE(false, true)) {
    REQUIRE(b.add(7));
    synchronize(a, b);
  }
  REQUIRE(a.add(5, {"x"}));
  REQUIRE(a.reset());
  REQUIRE(b.add(5, {"x"}));
  SECTION("and a concurrent add then counts alone") {
    a.pull(b);
    CHECK(a.text() == "absent");
    CHECK(a.correct());
    CHECK(std::ranges::all_of(a.object.live, &Sibling::removed));
    REQUIRE(a.add(5, {"x"}));
    CHECK(a.text() == "absent");
    REQUIRE(b.add(2));
    synchronize(a, b);
    CHECK(a.text() == "2");
  }
  SECTION("unless another add leaves it at zero") {
    REQUIRE(b.add(0));
    synchronize(a, b);
    CHECK(a.text() == "0");
  }
  CHECK_FALSE(a.correct());
}

TEST_CASE("the next holder of a slot continues its share") {
  TypedReplica a(1);
  for (int boot = 0; boot < 100; ++boot) {
    REQUIRE(a.add(1));
    restart(a, true);
  }
  CHECK((a.text() == "100" && a.object.live.size() == 1));
}

TEST_CASE("a boot that may lack the last share of its slot starts one of its own") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.add(1));
  const TypedReplica before = a;
  REQUIRE(a.add(10));
  b.pull(a);
  a.object = before.object;
  a.seen = before.seen;
  SECTION("after a rollback") { restart(a, false); }
  SECTION("after a rebuild") { CHECK(a.counter == 2); }
  REQUIRE(a.add(100));
  REQUIRE(a.add(1000));
  synchronize(a, b);
  CHECK((a.text() == "1111" && a.object.live.size() == 2));
}

TEST_CASE("a counter is the sum of the distinct requests that no delete has seen") {
  using Requests = std::set<int>;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    std::array replicas{TypedReplica(1), TypedReplica(2), TypedReplica(3)};
    replicas[2].slot.reset();
    std::array<Requests, 3> added;
    std::array<Requests, 3> deleted;
    for (int step = 0; step < 60; ++step) {
      const std::size_t at = random.below(3);
      const std::size_t other = random.below(3);
      if (random.one_in(3)) {
        replicas.at(at).pull(replicas.at(other));
        added.at(at).insert(added.at(other).begin(), added.at(other).end());
        deleted.at(at).insert(deleted.at(other).begin(), deleted.at(other).end());
      } else if (random.one_in(8)) {
        REQUIRE(replicas.at(at).reset());
        deleted.at(at) = added.at(at);
      } else {
        const int request = step / 3 + static_cast<int>(random.below(3));
        REQUIRE(replicas.at(at).add(CounterValue{1} << 2 * request, {std::to_string(request)}));
        added.at(at).insert(request);
      }
      CounterValue expected = 0;
      for (const int request : added.at(at))
        if (!deleted.at(at).contains(request)) expected += CounterValue{1} << 2 * request;
      const TypedReplica& replica = replicas.at(at);
      REQUIRE(decimal(CounterState(replica.object.live, replica.now).value()) == decimal(expected));
    }
  }
}

TEST_CASE("the keys of members sort by set and member, and have the token of their set") {
  SeededRandom random(1);
  const auto any_text = [&random](std::size_t size) {
    std::string text;
    while (text.size() < size) text += std::string_view("\0\1\2/\xff", 5)[random.below(5)];
    return text;
  };
  cluster::BucketProperties plain;
  plain.placement = "/";
  cluster::BucketProperties sets = plain;
  sets.type = cluster::BucketType::set;
  std::map<std::pair<std::string, std::string>, std::string> keys;
  for (int i = 0; i < 500; ++i) {
    const std::string set = any_text(1 + random.below(3));
    const std::string member = any_text(random.below(3));
    const std::string key = keys[{set, member}] = member_key(set, member);
    const SetMember parts = split_member_key(key).value_or(SetMember());
    REQUIRE((parts.set == set && parts.member == member));
    REQUIRE(token_of_key(7, "b", sets, key) == token_of_key(7, "b", plain, set));
  }
  CHECK(std::ranges::is_sorted(keys, {}, [](const auto& entry) { return entry.second; }));
  CHECK(!split_member_key("no terminator"));
}

}  // namespace
}  // namespace ouro::kv::counter_test
