#include "base/decimal.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <cstdint>
#include <limits>
#include <string>

namespace ouro::decimal_test {
namespace {

Decimal number(const std::string& text) {
  const std::optional<Decimal> parsed = Decimal::parse(text);
  REQUIRE(parsed.has_value());
  return parsed.value_or(Decimal());
}

TEST_CASE("a decimal is a JSON number, and has one text") {
  for (const char* text : {"", "-", "+1", "1.", ".5", "1e", "1e+-1", "1 ", "1e1234567890123456789"})
    CHECK(!Decimal::parse(text));
  CHECK(number("-0.0e7").text() == "0");
  CHECK(number("1.2500E+3").text() == "1250");
  CHECK(number("-125e-5").text() == "-0.00125");
  CHECK(number("125e97").text() == "1.25e99");
  CHECK(Decimal(std::numeric_limits<std::int64_t>::min()).text() == "-9223372036854775808");
}

TEST_CASE("decimals add and compare as scaled integers do") {
  SeededRandom random(1);
  const auto draw = [&random] {
    auto value = static_cast<std::int64_t>(random.below(401)) - 200;
    for (std::uint64_t zeros = random.below(8); zeros > 0; --zeros) value *= 10;
    return value;
  };
  for (int i = 0; i < 5000; ++i) {
    const std::int64_t a = draw(), b = draw();
    const std::string scale = "e" + std::to_string(static_cast<int>(random.below(101)) - 50);
    CAPTURE(a, b, scale);
    const Decimal x = number(std::to_string(a) + scale), y = number(std::to_string(b) + scale);
    const Decimal sum = number(std::to_string(a + b) + scale);
    REQUIRE(((x <=> y) == (a <=> b) && number(sum.text()) == sum));
    REQUIRE((x.plus(y, sum.digits().size()) == sum));
    if (a + b != 0) REQUIRE(!x.plus(y, sum.digits().size() - 1));
  }
}

TEST_CASE("a sum of distant exponents is rejected without being computed") {
  CHECK(!number("1e999999999999999999").plus(number("1e-999999999999999999"), 38));
}

}  // namespace
}  // namespace ouro::decimal_test
