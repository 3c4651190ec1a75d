#include "kv/feed/feed_cursor.hpp"

#include "base/random.hpp"
#include "cluster/state/boot_numbers.hpp"
#include "kv/scan/cursor_seal.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace feed_cursor_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

DotSet up_to(NodeId node, std::uint64_t last) {
  DotSet dots;
  dots.add(Interval{{node, 1}, 1, last});
  return dots;
}

FeedCursor some_cursor() {
  FeedCursor cursor{3, 5, 4, {}};
  cursor.arcs[0] = up_to(n0, 1000);
  cursor.arcs[1] = DotSet{dot(n0, 3), dot(n1, 5), dot(n1, 7)};
  cursor.arcs[2] = DotSet();
  cursor.arcs[2]->add_closed({n1, 4});
  cursor.made = 1'700'000'000;
  cursor.arcs[3] = std::nullopt;
  return cursor;
}

}  // namespace

TEST_CASE("a cursor of a watch keeps exactly what was told of each arc") {
  const std::string token = encode_cursor(some_cursor(), "users", "a");
  const Result<FeedCursor> read = decode_cursor(token, "users", "a");
  REQUIRE(read.has_value());
  CHECK(*read == some_cursor());
  FeedCursor one{2, 1, 256, {}};
  one.arcs[77] = up_to(n1, 4);
  CHECK(*decode_cursor(encode_cursor(one, "b", "p/"), "b", "p/") == one);
}

TEST_CASE("a cursor of 256 arcs and three nodes fits into a request line") {
  FeedCursor cursor{3, 1, 256, {}};
  for (ring::Arc arc = 0; arc < 256; ++arc) {
    DotSet told;
    for (const NodeId node : {n0, n1, n2}) told.add(up_to(node, 5000 + arc));
    cursor.arcs[arc] = told;
  }
  CHECK(encode_cursor(cursor, "users", "").size() < 2500);
}

TEST_CASE("both halves of an arc know what the arc knew") {
  const FeedCursor cursor = some_cursor();
  CHECK(cursor.told(1, 4) == cursor.arcs.at(1));
  CHECK(cursor.told(2, 8) == cursor.arcs.at(1));
  CHECK(cursor.told(3, 8) == cursor.arcs.at(1));
  CHECK(cursor.told(6, 8) == std::nullopt);
  CHECK(FeedCursor().told(0, 4) == std::nullopt);
}

TEST_CASE("a cursor of another watch, or a damaged one, is refused") {
  const std::string token = encode_cursor(some_cursor(), "users", "a");
  CHECK(decode_cursor(token, "users", "").error().code == ErrorCode::invalid_argument);
  CHECK(decode_cursor(token, "user", "a").error().code == ErrorCode::invalid_argument);
  for (std::size_t size = 0; size < token.size(); ++size)
    CHECK_FALSE(decode_cursor(token.substr(0, size), "users", "a").has_value());
  for (std::size_t at = 0; at < token.size(); ++at) {
    std::string changed = token;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    CHECK_FALSE(decode_cursor(changed, "users", "a").has_value());
  }
}

TEST_CASE("a cursor of version 1 is read") {
  const std::string released =
      "Ad5Tf2UDBYDiz6oGBAMKAQsBCwQABAHQDwAAAQMDAAUFAAcAAAEAAAMA__________9_AI88EOs";
  const Result<FeedCursor> read = decode_cursor(released, "users", "a");
  REQUIRE(read.has_value());
  CHECK(*read == some_cursor());
}

TEST_CASE("closed boots take almost no room in a cursor") {
  SeededRandom random(1);
  FeedCursor cursor{3, 1, 256, {}};
  for (ring::Arc arc = 0; arc < 256; ++arc) {
    DotSet& told = cursor.arcs[arc].emplace();
    for (const NodeId node : {n0, n1, n2}) {
      told.add_closed({node, 40});
      told.add(Interval{{node, 41}, 1, 50'000'000 + random.below(100'000)});
    }
  }
  CHECK(encode_cursor(cursor, "users", "").size() < 3500);
}

namespace {

std::optional<DotSet> random_arc_clock(Random& random) {
  if (random.one_in(5)) return std::nullopt;
  DotSet dots;
  for (std::uint64_t count = random.below(random.one_in(10) ? 60 : 5); count > 0; --count) {
    const Actor actor{NodeId(static_cast<std::uint32_t>(1 + random.below(4))),
                      static_cast<Boot>(1 + random.below(3))};
    const std::uint64_t first = random.one_in(3) ? 1 + random.below(50) : 1;
    const std::uint64_t last =
        random.one_in(8) ? counter_max - random.below(2) : first + random.below(3);
    const Actor timed{actor.node, cluster::timed_boot_min + 1000 * actor.boot};
    if (random.one_in(8))
      dots.add_closed(actor);
    else if (random.one_in(8))
      dots.add(Interval{timed, 0, counter_max, timed.boot - 500});
    else
      dots.add(Interval{actor, first, last});
  }
  return dots;
}

FeedCursor advanced_at_random(FeedCursor cursor, Random& random) {
  for (ring::Arc arc = 0; arc < cursor.arc_count; ++arc) {
    if (cursor.arcs.contains(arc) && !random.one_in(8)) continue;
    cursor.arcs[arc] =
        arc > 0 && random.one_in(3) ? cursor.arcs[arc - 1] : random_arc_clock(random);
  }
  if (random.one_in(2))
    cursor.listing = PartialListing{3, "key" + std::to_string(random.next()), up_to(n0, 9)};
  return cursor;
}

TEST_CASE("a cursor keeps a range of whole boots") {
  FeedCursor cursor = some_cursor();
  cursor.arcs[2]->add_closed({n0, 200'000'000});
  cursor.arcs[2]->subtract(DotSet{dot(n0, 3, 1)});
  const Result<FeedCursor> read = decode_cursor(encode_cursor(cursor, "b", ""), "b", "");
  REQUIRE(read);
  CHECK(read->arcs == cursor.arcs);
}

}  // namespace

TEST_CASE("any cursor survives encoding, whole or relative to an earlier one") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const FeedCursor base = advanced_at_random({3, 1, 16, {}}, random);
    const FeedCursor later = advanced_at_random(base, random);
    const Result<FeedCursor> whole = decode_cursor(encode_cursor(later, "b", ""), "b", "");
    REQUIRE((whole && *whole == later));
    const Result<FeedCursor> relative =
        decode_cursor(encode_cursor(relative_to(later, base, {seed, 7}), "b", ""), "b", "");
    REQUIRE((relative && relative->base == CursorBase{seed, 7}));
    REQUIRE(resolved_with(*relative, base) == later);
  }
}

TEST_CASE("altered bytes under a correct checksum are refused or make a well-formed cursor") {
  constexpr std::uint64_t watch_kind = 0x66656564;
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const std::string token = encode_cursor(advanced_at_random({3, 1, 8, {}}, random), "b", "");
    std::string bytes = *open_versioned_cursor(token, watch_kind, 2);
    bytes[random.below(bytes.size())] = static_cast<char>(random.next());
    const Result<FeedCursor> read = decode_cursor(seal_cursor(bytes, watch_kind), "b", "");
    if (!read) {
      ++refused;
      continue;
    }
    const Result<FeedCursor> again = decode_cursor(encode_cursor(*read, "b", ""), "b", "");
    REQUIRE((again && *again == *read));
  }
  CHECK(refused > 300);
}

TEST_CASE("a short cursor cannot expand beyond the limit") {
  FeedCursor cursor{3, 1, 1024, {}};
  for (ring::Arc arc = 0; arc < 1024; ++arc) cursor.arcs[arc] = up_to(n0, 5);
  const std::string token = encode_cursor(cursor, "b", "");
  CHECK(decode_cursor(token, "b", "", 1024).has_value());
  CHECK_FALSE(decode_cursor(token, "b", "", 1023).has_value());
}

}  // namespace feed_cursor_test
