#include "runtime/header_text.hpp"

#include "tests/support/catch.hpp"

namespace ouro::header_text_test {

TEST_CASE("every form of an ETag gives the same If-Match") {
  for (const char* const etag : {"ab", R"("ab")", R"(W/"ab")", "W/ab"})
    CHECK(if_match_value(etag) == R"("ab")");
  CHECK(if_match_value("*") == "*");
  CHECK(if_match_value(R"("ab", "cd")") == R"("ab", "cd")");
}

TEST_CASE("only the non-ASCII characters of a metadata name are escaped") {
  CHECK(encode_meta_name("é%41") == "%C3%A9%41");
  CHECK(decode_meta_name("%C3%a9%41") == "é%41");
  for (const char* const literal : {"", "%", "100%f", "%zz", "%3a", "%e9", "%c3%a9%c3"})
    CHECK(decode_meta_name(literal) == literal);
}

}  // namespace ouro::header_text_test
