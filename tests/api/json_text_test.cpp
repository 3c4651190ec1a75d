#include "api/http/json_text.hpp"

#include "api/http/json_parts.hpp"
#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::api::json_text_test {
namespace {

std::string text_of(std::string_view text) {
  std::string out;
  put_json_text(out, text);
  return out;
}

std::string by_library(const std::string& text) {
  return Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
}

TEST_CASE("text is written as the library writes it") {
  for (int byte = 0; byte < 256; ++byte) {
    // Among others, at each place of a word.
    for (std::size_t before = 0; before < 9; ++before) {
      CAPTURE(byte, before);
      const std::string text =
          std::string(before, 'a') + static_cast<char>(byte) + std::string(11, 'z');
      REQUIRE(text_of(text) == by_library(text));
    }
  }
  CHECK(text_of("") == "\"\"");
}

TEST_CASE("random text is written as the library writes it") {
  const std::uint64_t seed = 7;
  CAPTURE(seed);
  SeededRandom random{seed};
  const std::string alphabet = "abcdefgh\"\\\n\x01\x7f";
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (std::uint64_t left = random.below(40); left > 0; --left)
      text += random.below(9) == 0 ? "ü€" : std::string(1, alphabet[random.below(alphabet.size())]);
    REQUIRE(text_of(text) == by_library(text));
  }
}

TEST_CASE("bytes that are no text become base64 under another name") {
  std::string out;
  put_json_bytes(out, "value", "plain");
  put_json_bytes(out, "value", "\xff");
  CHECK(out == R"(,"value":"plain","value_base64":"/w==")");
}

}  // namespace
}  // namespace ouro::api::json_text_test
