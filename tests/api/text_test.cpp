#include "api/http/text.hpp"

#include "tests/support/catch.hpp"

namespace text_test {

using namespace ouro;
using namespace ouro::api;

TEST_CASE("hexadecimal numbers have 16 digits") {
  CHECK(hex16(0) == "0000000000000000");
  CHECK(hex16(0xdeadbeef01234567) == "deadbeef01234567");
}

TEST_CASE("UTF-8 is told from other bytes") {
  CHECK(is_utf8(""));
  CHECK(is_utf8("caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x90\x8d \xed\x9f\xbf"));
  CHECK(!is_utf8("\xff"));
  CHECK(!is_utf8("\xc3"));
  CHECK(!is_utf8("\xc0\x80"));          // overlong
  CHECK(!is_utf8("\xe0\x9f\xbf"));      // overlong
  CHECK(!is_utf8("\xed\xa0\x80"));      // a surrogate
  CHECK(!is_utf8("\xf4\x90\x80\x80"));  // above U+10FFFF
  CHECK(!is_utf8("\xf0\x8f\xbf\xbf"));  // overlong
}

TEST_CASE("numbers are decimal, unsigned and short") {
  CHECK(parse_number("42") == 42u);
  CHECK(parse_number("999999999") == 999999999u);
  for (const char* wrong : {"", "-1", "+1", " 1", "1x", "1000000000", "0x1"}) {
    CAPTURE(wrong);
    CHECK(!parse_number(wrong));
  }
}

}  // namespace text_test
