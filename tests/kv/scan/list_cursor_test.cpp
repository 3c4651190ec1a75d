#include "kv/scan/list_cursor.hpp"

#include "tests/support/catch.hpp"

namespace list_cursor_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

List users() {
  List list;
  list.bucket = "users";
  list.prefix = "a";
  return list;
}

}  // namespace

TEST_CASE("a cursor gives back where the list goes on, whatever the page size is") {
  const ListCursor cursor{true, 7, std::string("a\0b", 3)};
  const std::string token = encode_cursor(cursor, users());
  List next = users();
  next.limit = 3;
  next.values = true;
  const Result<ListCursor> read = decode_cursor(token, next);
  REQUIRE(read.has_value());
  CHECK(*read == cursor);
}

TEST_CASE("a cursor is refused for another list") {
  const std::string token = encode_cursor({true, 1, "a"}, users());
  for (int change = 0; change < 5; ++change) {
    List other = users();
    if (change == 0) other.bucket = "groups";
    if (change == 1) other.prefix = "b";
    if (change == 2) other.start = "a";
    if (change == 3) other.end = "b";
    if (change == 4) other.reverse = true;
    CAPTURE(change);
    const Result<ListCursor> read = decode_cursor(token, other);
    REQUIRE_FALSE(read.has_value());
    CHECK(read.error().code == ErrorCode::invalid_argument);
  }
}

TEST_CASE("a cursor by token has a token") {
  CHECK(decode_cursor(encode_cursor({false, 1, "8 bytes."}, users()), users()));
  CHECK_FALSE(decode_cursor(encode_cursor({false, 1, "7 bytes"}, users()), users()));
}

TEST_CASE("a cursor that was cut or changed is refused") {
  const std::string token = encode_cursor({false, 1, "position"}, users());
  for (std::size_t size = 0; size < token.size(); ++size)
    CHECK_FALSE(decode_cursor(token.substr(0, size), users()).has_value());
  for (std::size_t at = 0; at < token.size(); ++at) {
    std::string changed = token;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    CHECK_FALSE(decode_cursor(changed, users()).has_value());
  }
}

}  // namespace list_cursor_test
