#include "base/text.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <cstdint>
#include <limits>
#include <string>

namespace ouro::text_test {
namespace {

TEST_CASE("hexadecimal text matches the base 16 example of RFC 4648") {
  CHECK(to_hex("").empty());
  CHECK(to_hex("foobar") == "666f6f626172");
  CHECK(from_hex("666F6F626172").value_or("") == "foobar");
  CHECK(from_hex("").value_or("none").empty());
}

TEST_CASE("text that is not pairs of hexadecimal digits is rejected") {
  for (const char* text : {"6", "666", "6g", "g6", "-1", "+1", " 1", "0x66"}) {
    CAPTURE(text);
    CHECK(!from_hex(text).has_value());
  }
  for (const char* text : {"6F", "6g", "`", "/", ":", "6 "}) {
    CAPTURE(text);
    CHECK(!is_lower_hex(text));
  }
}

TEST_CASE("an integer must be the whole text and fit its type") {
  CHECK(parse_integer<std::uint8_t>("255").value_or(0) == 255);
  CHECK(parse_integer<int>("fF", 16).value_or(0) == 255);
  CHECK(parse_integer<std::int64_t>("-9223372036854775808").value_or(0) ==
        std::numeric_limits<std::int64_t>::min());
  for (const char* text : {"", "256", "-1", "+1", " 1", "1 ", "1x", "0x1", "1.0"}) {
    CAPTURE(text);
    CHECK(!parse_integer<std::uint8_t>(text).has_value());
  }
}

TEST_CASE("random bytes and integers survive their text") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    std::string bytes(random.below(40), '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.next());
    REQUIRE(is_lower_hex(to_hex(bytes)));
    REQUIRE(from_hex(to_hex(bytes)).value_or("none") == bytes);
    const std::uint64_t number = random.next();
    REQUIRE(parse_integer<std::uint64_t>(std::to_string(number)).value_or(~number) == number);
  }
}

}  // namespace
}  // namespace ouro::text_test
