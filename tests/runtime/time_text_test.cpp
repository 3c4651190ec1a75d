#include "runtime/time_text.hpp"
#include "runtime/timestamp.hpp"

#include "tests/support/catch.hpp"

namespace time_text_test {

using namespace ouro;

TEST_CASE("a moment keeps its microseconds as text, and needs an offset") {
  CHECK(rfc3339_micros(1'002'003) == "1970-01-01T00:00:01.002003Z");
  CHECK(parse_rfc3339("1970-01-01T01:00:01.002003+01:00").value_or(0) == 1'002'003);
  CHECK(!parse_rfc3339("1970-01-01T01:00:01"));
  CHECK(!parse_rfc3339("1969-12-31T23:59:59Z"));
}

TEST_CASE("an HTTP date is the example of RFC 9110") {
  CHECK(http_date(784111777'000000) == "Sun, 06 Nov 1994 08:49:37 GMT");
  CHECK(http_date(784111777'999999) == "Sun, 06 Nov 1994 08:49:37 GMT");
  CHECK(http_date(0) == "Thu, 01 Jan 1970 00:00:00 GMT");
}

TEST_CASE("times beyond the year 9999 do not break the format") {
  CHECK(http_date(~WallTime{0}) == "Fri, 31 Dec 9999 23:59:59 GMT");
  CHECK(rfc3339(~WallTime{0}) == "9999-12-31T23:59:59.999Z");
}

TEST_CASE("a leap day has a date") {
  CHECK(rfc3339(1709210096'123456) == "2024-02-29T12:34:56.123Z");
}

TEST_CASE("an HTTP date is read back, and nothing else is taken for one") {
  CHECK(parse_http_date("Sun, 06 Nov 1994 08:49:37 GMT") == 784111777'000000);
  for (const char* wrong :
       {"", "Mon, 06 Nov 1994 08:49:37 GMT", "Sun, 06 Nov 1994 08:49:37 UTC",
        "Sun, 31 Feb 1994 08:49:37 GMT", "Sun, x6 Nov 1994 08:49:37 GMT", "784111777"}) {
    CAPTURE(wrong);
    CHECK_FALSE(parse_http_date(wrong).has_value());
  }
}

}  // namespace time_text_test
