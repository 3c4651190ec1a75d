#include "cli/commands/copies.hpp"
#include "tests/support/catch.hpp"

namespace copies_test {

using namespace ouro::cli;
using Kind = ImportedLine::Kind;

namespace {

constexpr std::time_t now = 1'767'225'600;  // 2026-01-01T00:00:00Z

}  // namespace

TEST_CASE("a key's line becomes the write that makes it again") {
  const ImportedLine read = imported_line(
      R"({"bucket":"b","key":"k","value":"v","content_type":"a/b","meta":{"by":"Ana"}})", "", now);
  CHECK(read.kind == Kind::stored);
  CHECK(
      read.operation.dump() ==
      R"({"op":"put","bucket":"b","key":"k","value":"v","content_type":"a/b","meta":{"by":"Ana"}})");
  CHECK(imported_line(R"({"bucket":"b","key":"k","value":"v"})", "c", now).operation["bucket"] ==
        "c");
}

TEST_CASE("a value that expires does so when it would have") {
  const auto line = [](const std::string& expires) {
    return R"({"bucket":"b","key":"k","value":"v","expires":")" + expires + "\"}";
  };
  CHECK(imported_line(line("2026-01-01T01:00:00.000Z"), "", now).operation["ttl"] == 3600);
  CHECK(imported_line(line("2026-01-01T00:00:00.000Z"), "", now).kind == Kind::expired);
  CHECK(imported_line(line("tomorrow"), "", now).kind == Kind::none);
}

TEST_CASE("what is no exported key is not taken for one") {
  for (const char* const line : {"", "x", "[]", R"({"key":"k"})", R"({"bucket":"b","value":"v"})",
                                 R"({"key":"k","value":"v"})"}) {
    CAPTURE(std::string(line));
    CHECK(imported_line(line, "", now).kind == Kind::none);
  }
}

TEST_CASE("of an answer what belongs to the value is exported") {
  const Json answer = Json::parse(
      R"({"status":200,"etag":"1","context":"c","value":"v","content_type":"t","expires":"e","meta":{}})");
  CHECK(exported_value(answer).dump() ==
        R"({"value":"v","content_type":"t","expires":"e","meta":{}})");
}

}  // namespace copies_test
