#include "cli/commands/key_commands.hpp"
#include "cli/commands/type_hints.hpp"
#include "cli/interchange/batch_operation.hpp"
#include "cli/interchange/document_edit.hpp"
#include "cli/interchange/export_line.hpp"
#include "cli/interchange/record_input.hpp"
#include "cli/interchange/typed_operation.hpp"
#include "tests/cli/parsed_arguments.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <string>
#include <vector>

namespace ouro::cli::typed_buckets_test {
namespace {

struct FirstRecord {
  ImportRecord record;
  std::string messages;  ///< Warnings and the error.
};

FirstRecord first_record(const std::string& text) {
  FirstRecord first;
  ImportOptions options;
  options.bucket = "b";
  options.warn = [&first](const std::string& warning) { first.messages += warning; };
  const auto reader = open_records(source_of(text, 3), options);
  REQUIRE(reader.has_value());
  const auto record = (*reader)->next();
  if (record)
    first.record = record->value();
  else
    first.messages += record.error().message;
  return first;
}

bool violates(const std::string& type, const std::string& value) {
  ImportRecord record;
  record.key = "k";
  record.values.emplace_back().bytes = value;
  return type_violation(record, type).has_value();
}

TEST_CASE("an edit becomes the smallest merge patch") {
  const std::vector<std::array<std::string, 3>> cases{
      {R"({"a":1,"b":[1, 2]})", R"({ "b":[1,2], "a":1 })", "{}"},
      {R"({"a":1,"b":2})", R"({"b":2,"c":3})", R"({"a":null,"c":3})"},
      {R"({"a":{"x":1,"y":2},"b":{"z":1}})", R"({"a":{"x":1},"b":{"z":1}})", R"({"a":{"y":null}})"},
      {R"({"a":1})", R"({"a":{},"b":{}})", R"({"a":{},"b":{}})"},
      {R"({"a":{"x":1}})", R"({"a":[null]})", R"({"a":[null]})"},
      {R"({"a":null,"b":1})", R"({"a":null,"b":2})", R"({"b":2})"},
      {R"({"a":1.0,"b":9007199254740993})", R"({"a":1.00,"b":9007199254740992,"c":1e999})",
       R"({"a":1.00,"b":9007199254740992,"c":1e999})"}};
  for (const auto& [before, after, expected] : cases) {
    CAPTURE(before, after);
    const Result<std::string> patch = merge_patch_between(before, after);
    REQUIRE(patch.has_value());
    CHECK(*patch == expected);
  }
}

TEST_CASE("an edit that sets a field to null or is no object has no patch") {
  const Result<std::string> nested = merge_patch_between("{}", R"({"a":{"b":null}})");
  REQUIRE(!nested.has_value());
  CHECK(nested.error().code == ErrorCode::unsupported);
  CHECK(nested.error().message.contains("\"a.b\""));
  for (const char* const after : {R"({"a":null})", "[]", "", R"({"a":1,"a":2})", R"({"a":1)"}) {
    CAPTURE(after);
    CHECK(!merge_patch_between(R"({"a":1})", after).has_value());
  }
}

TEST_CASE("a document is shown with one field per line") {
  CHECK(*indented_document(R"({"a":{"b":1.50},"c":{},"d":[1,2]})") ==
        "{\n  \"a\": {\n    \"b\": 1.50\n  },\n  \"c\": {},\n  \"d\": [1,2]\n}\n");
}

TEST_CASE("a request for members is bounded by their number and their bytes") {
  MemberGroup small, large;
  for (int i = 0; small.has_room_for("m"); ++i) small.add(std::to_string(i));
  CHECK(small.size() == 1000);
  const std::string escapes(4000, '\x01');
  for (int i = 0; large.has_room_for(escapes); ++i) large.add(escapes + std::to_string(i));
  CHECK(large.body("add").size() < std::size_t{1} << 20U);
}

TEST_CASE("members are sent once each, as JSON strings") {
  MemberGroup group;
  for (const char* const member : {"b\"", "[", "", "["}) group.add(member);
  CHECK(group.body("remove") == R"({"remove":["","[","b\""]})");
}

TEST_CASE("a value must fit the bucket's type") {
  CHECK(!violates("document", " {}"));
  CHECK(violates("document", "[]"));
  CHECK(violates("document", ""));
  CHECK(!violates("counter", "-18446744073709551616"));
  CHECK(violates("counter", "1.5"));
  CHECK(violates("counter", "-"));
  CHECK(!violates("set", std::string(4095, 'm')));
  CHECK(violates("set", std::string(4096, 'm')));
  CHECK(violates("set", "\xff"));
}

TEST_CASE("a member's export line has no value, and is read back") {
  const std::string line = typed_export_line(
      "b", "set", {{"key", "k"}, {"member", "m\n"}},
      Json::parse(R"({"value":"{}","content_type":"a/b","expires":"2030-01-01T00:00:00Z"})"));
  CHECK(line ==
        R"({"bucket":"b","key":"k","type":"set","member":"m\n","expires":"2030-01-01T00:00:00Z"})");
  const FirstRecord first = first_record(line);
  REQUIRE(first.messages.empty());
  CHECK(first.record.type == "set");
  CHECK(first.record.values.at(0).bytes == "m\n");
  CHECK(first.record.values.at(0).expires_ms == 1'893'456'000'000);
  CHECK(first_record(R"({"bucket":"b","key":"k","type":"set","value":"v"})")
            .messages.starts_with(R"(line 1: missing field "member")"));
}

TEST_CASE("a counter's export line becomes an add with all its digits") {
  const FirstRecord first = first_record(
      typed_export_line("b", "counter", {{"key", "k"}}, {{"value", "-9223372036854775807"}}));
  const StoredValue& value = first.record.values.at(0);
  CHECK(add_operation({"b", "k", "", "once"}, counter_amount(value).value(), value) ==
        R"({"op":"add","bucket":"b","key":"k","by":-9223372036854775807,"ttl":0,)"
        R"("idempotency_key":"once"})");
}

TEST_CASE("a field named type that is the user's own is still ignored") {
  for (const char* const text :
       {R"({"key":"k","value":"v","type":"fruit"})", R"({"key":"k","value":"v","type":"document"})",
        "key,value,type\nk,v,set\n"}) {
    const FirstRecord first = first_record(text);
    CAPTURE(text, first.messages);
    CHECK(first.record.type.empty());
    CHECK(first.record.values.at(0).bytes == "v");
    CHECK(first.messages.contains("ignoring unknown"));
  }
}

TEST_CASE("add takes a negative amount, a quorum, a TTL and an idempotency key") {
  const auto command = must_be<KeyCommand>(
      {"add", "b", "k", "-3", "-w", "1", "--ttl", "1m", "--idempotency-key", "once"});
  CHECK(command.value == "-3");
  const Request request = key_request(command, "POST");
  CHECK(request.target == "/v1/kv/b/k?w=1&timeout=10000");
  CHECK(request.fields ==
        decltype(request.fields){{"Idempotency-Key", "once"}, {"Ouro-TTL", "60"}});
}

TEST_CASE("ouro set suggests ouro put") {
  CHECK(must_be<Usage>({"set", "b", "k", "v"}).text.contains(R"(did you mean "put")"));
}

TEST_CASE("the hint for a wrong type is a command that can be pasted") {
  CHECK(type_hint("counter", "b", "a b").ends_with("ouro add b 'a b' NUMBER"));
  CHECK(type_hint("set", "b", "-k").ends_with("ouro members add -- b -k MEMBER"));
  CHECK(type_hint("value", "b", "k").empty());  // the node names the remedy
}

}  // namespace
}  // namespace ouro::cli::typed_buckets_test
