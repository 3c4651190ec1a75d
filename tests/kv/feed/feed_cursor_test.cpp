#include "kv/feed/feed_cursor.hpp"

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

}  // namespace feed_cursor_test
