// Attribute values in requests and in storage.
#include "tests/dynamodb/literals.hpp"
#include "tests/dynamodb/random_values.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <string>
#include <vector>

namespace ouro::dynamodb::values_test {
namespace {

using namespace literals;

Result<Item> from_wire(const std::string& text) {
  JsonTree tree;
  const Result<Json> json = parse_request(text, tree);
  if (!json) return json.error();
  return parse_item(*json);
}

Result<Item> with_value(const std::string& value) { return from_wire("{\"a\":" + value + "}"); }

TEST_CASE("an item is stored as ordinary JSON") {
  const Result<Item> item =
      from_wire(R"({"id":{"S":"ann"},"age":{"N":"30.0"},"$B":{"M":{"$SS":{"L":[{"NULL":true}]}}},)"
                R"("n":{"NS":["10","9","1E+20"]},"b":{"B":"AP8="},"ok":{"BOOL":false,"S":null}})");
  REQUIRE(item);
  CHECK(
      to_stored(*item) ==
      R"({"$$B":{"$$SS":[null]},"age":30,"b":{"$B":"AP8="},"id":"ann","n":{"$NS":[9,10,1e20]},"ok":false})");
}

TEST_CASE("numbers are normalized and returned without an exponent") {
  const std::vector<std::array<std::string, 2>> cases = {
      {"007", "7"},
      {"-0", "0"},
      {"0e999", "0"},
      {"+.50", "0.5"},
      {"-5.", "-5"},
      {"1.5E2", "150"},
      {"12e124", "12" + std::string(124, '0')},
      {"-1E-130", "-0." + std::string(129, '0') + "1"},
      {std::string(38, '9'), std::string(38, '9')}};
  for (const auto& [text, plain] : cases)
    CHECK(text_of({Type::number, *canonical_number(text)}) == plain);
  for (const char* text : {"", ".", "-", "+-1", " 1", "1e", "1.2.3", "0x1", "NaN", "1e126",
                           "1e-131", "1e999999999999999999", "1e99999999999999999999"}) {
    CAPTURE(text);
    CHECK(!canonical_number(text));
  }
  CHECK(!canonical_number(std::string(39, '9')));
}

TEST_CASE("arithmetic is exact or fails") {
  CHECK(*add_numbers("0.1", "0.2") == "0.3");
  CHECK(*subtract_numbers("1", "-9999999999999") == "1e13");
  CHECK(*subtract_numbers("0", "0") == "0");
  CHECK(!add_numbers("1e38", "1"));
  CHECK(!add_numbers("9e125", "1e125"));
}

TEST_CASE("invalid attribute values are rejected with their reason") {
  const std::vector<std::array<std::string, 2>> cases = {
      {"{}", "is empty"},
      {"null", "is empty"},
      {R"({"X":1})", "is empty"},
      {R"({"S":"a","N":"1"})", "more than one"},
      {R"({"N":1})", "Expected a string"},
      {R"({"NULL":false})", "value of true"},
      {R"({"SS":[]})", "may not be empty"},
      {R"({"NS":["1","2","1.0"]})", "[1, 2, 1.0] contains duplicates"},
      {R"({"B":"a"})", "base64"},
      {R"({"L":{}})", "Expected an array"},
      {R"({"M":{"":{"S":""}}})", "Empty attribute name"},
      {R"({"S":"\ud800"})", "surrogate"},
      {std::string(100'000, '['), "Nesting Levels"}};
  for (const auto& [value, reason] : cases)
    CHECK(part_of(message_of(with_value(value)), reason) == reason);
}

TEST_CASE("sizes follow DynamoDB's rules, up to the exact limits") {
  CHECK(size_of(item_of(R"({"é":"abc"})")) == 5);
  CHECK(size_of(item_of(R"({"n":-0.0010200})")) == 1 + 3);
  CHECK(size_of(item_of(R"({"m":{"k":[true,null]}})")) == 1 + 3 + (1 + 1 + 3 + 2 + 2));
  const auto listed = [](std::size_t size) {
    return R"({"L":[{"S":")" + std::string(size, 'x') + "\"}]}";
  };
  CHECK(size_of(*with_value(listed(item_size_max - 5))) == item_size_max);
  CHECK(!with_value(listed(item_size_max - 4)));
  std::string nested = R"({"SS":["x"]})";
  for (std::size_t level = 1; level < value_nesting_max; ++level)
    nested.insert(0, R"({"L":[)").append("]}");
  CHECK(from_stored(to_stored(*with_value(nested))).has_value());
  CHECK(!with_value(R"({"L":[)" + nested + "]}"));
}

TEST_CASE("JSON that no item is stored as is not an item") {
  for (const char* text : {"[]", R"({"$a":1})", R"({"a":1e200})", R"({"a":{"$SS":[]}})",
                           R"({"a":{"$NS":["1"]}})", R"({"a":{"$B":"AA==","b":1}})"}) {
    CAPTURE(text);
    CHECK(!from_stored(text));
  }
}

TEST_CASE("random items survive both forms, and transcoding agrees with decoding") {
  for (const std::uint64_t seed : Seeds(2000, 500)) {
    SeededRandom random(seed);
    const Item item = random_item(random);
    const std::string stored = to_stored(item);
    CAPTURE(seed, stored);
    REQUIRE((from_stored(stored) == item));
    std::string wire, transcoded;
    append_wire(wire, item);
    REQUIRE(to_stored(*from_wire(wire)) == stored);
    std::size_t size = 1;
    REQUIRE(append_stored_as_wire(transcoded, stored, &size));
    REQUIRE(transcoded == wire);
    REQUIRE(size == size_of(item));
    JsonTree tree;
    REQUIRE(tree.parse(stored));
    for (const Attribute& each : item) REQUIRE((stored_attribute(tree, each.name) == each.value));
  }
}

}  // namespace
}  // namespace ouro::dynamodb::values_test
