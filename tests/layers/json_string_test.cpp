// The escapes of JSON strings.
#include "json/json_string.hpp"

#include "tests/support/catch.hpp"

#include <string>

namespace ouro::json_string_test {
namespace {

TEST_CASE("escapes decode to UTF-8 at the bounds of each length") {
  CHECK(parse_json_string(R"("\u007f\u0080")") == "\x7f\xc2\x80");
  CHECK(parse_json_string(R"("\u07ff\u0800")") == "\xdf\xbf\xe0\xa0\x80");
  CHECK(parse_json_string(R"("\uffff")") == "\xef\xbf\xbf");
}

TEST_CASE("surrogate pairs decode in odd and even planes") {
  CHECK(parse_json_string(R"("\ud800\udc00")") == "\U00010000");
  CHECK(parse_json_string(R"("\ud842\udfb7")") == "\U00020bb7");
  CHECK(parse_json_string(R"("\udbff\udfff")") == "\U0010ffff");
}

TEST_CASE("every ASCII character survives encoding as a JSON string") {
  std::string text, quoted;
  for (int code = 0; code < 0x80; ++code) text += static_cast<char>(code);
  append_json_string(quoted, text);
  CHECK(parse_json_string(quoted) == text);
}

}  // namespace
}  // namespace ouro::json_string_test
