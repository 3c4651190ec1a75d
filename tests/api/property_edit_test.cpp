// What becomes of the properties that a request omits.
#include "api/admin/property_edit_json.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <cstdint>
#include <string_view>

namespace ouro::api::property_edit_test {
namespace {

/// Both properties are 7 before the request, and 0 by default.
std::uint64_t after(EditMethod method, std::string_view body, const char* property) {
  constexpr std::array<std::string_view, 1> released{"old"};
  JsonReader reader(body);
  keep_omitted(reader, {{"old", 7U}, {"new", 7U}}, method, released);
  return reader.has(property) ? reader.number(property) : 0;
}

TEST_CASE("a PUT keeps a property of a later release unless it names it") {
  CHECK(after(EditMethod::put, "{}", "old") == 0);
  CHECK(after(EditMethod::put, "{}", "new") == 7);
  CHECK(after(EditMethod::put, R"({"new":1})", "new") == 1);
}

TEST_CASE("a PATCH keeps what it omits, and resets what it sets to null") {
  CHECK(after(EditMethod::patch, R"({"new":null})", "old") == 7);
  CHECK(after(EditMethod::patch, R"({"new":null})", "new") == 0);
}

}  // namespace
}  // namespace ouro::api::property_edit_test
