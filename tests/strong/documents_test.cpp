// Patches, adds and compares on values that are JSON objects.
#include "strong/model/encoding.hpp"
#include "strong/model/json_edit.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::documents_test {

using namespace fake;
using namespace std::chrono_literals;
using On = Compare::Target;

Operation patch_op(std::string key, std::string patch) {
  return {Operation::Kind::patch, std::move(key), SharedBytes(std::move(patch))};
}

Operation add_to(std::string key, std::string field, std::int64_t by) {
  return {.kind = Operation::Kind::add, .key = std::move(key), .by = by, .field = std::move(field)};
}

template <class T>
T succeeded(Outcome<T> outcome) {
  REQUIRE(outcome.has_value());
  return *std::move(outcome);
}

Value value_at(FakeBucket& bucket, const std::string& key) {
  return got<TxnResult>(bucket.start(txn_of({get_op(key)}))).results.at(0).value;
}

TEST_CASE("a merge patch gives the results of RFC 7396, and keeps the text of numbers") {
  const std::vector<std::array<const char*, 3>> cases{
      {R"({"a":"b"})", R"({"a":"c"})", R"({"a":"c"})"},
      {R"({"a":"b","b":"c"})", R"({"a":null})", R"({"b":"c"})"},
      {R"({"a":["b"]})", R"({"a":"c"})", R"({"a":"c"})"},
      {R"({"a":{"b":"c"}})", R"({"a":{"b":"d","c":null}})", R"({"a":{"b":"d"}})"},
      {R"({"a":[{"b":"c"}]})", R"({"a":[1]})", R"({"a":[1]})"},
      {R"({"e":null})", R"({"a":1})", R"({"a":1,"e":null})"},
      {R"({"a":1})", R"({"a":{"bb":{"ccc":null}}})", R"({"a":{"bb":{}}})"},
      {R"({ "z": 1.10, "a": 1e999 })", R"({"m":-0})", R"({"a":1e999,"m":-0,"z":1.10})"}};
  for (const auto& [document, patch, result] : cases)
    CHECK(succeeded(merge_patch(document, patch)) == result);
  CHECK(merge_patch("[]", "{}").error().code == FailureCode::not_a_document);
  CHECK(merge_patch("", "{}").error().code == FailureCode::not_a_document);
  CHECK(merge_patch("{}", "7").error().code == FailureCode::invalid_argument);
}

TEST_CASE("a path has bounded names that are not empty, and escapes dots") {
  CHECK(succeeded(parse_field_path(R"(a\.b.c\\)")) == std::vector<std::string>{"a.b", "c\\"});
  for (const char* path :
       {"", ".", "a.", "a..b", "a\\", "a\\b", "\xff", "a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a"})
    CHECK(!parse_field_path(path));
  CHECK(!parse_field_path(std::string(field_path_size_max + 1, 'a')));
}

TEST_CASE("a field equals a scalar by value, not by spelling") {
  const auto equal = [](const std::string& stored, const char* scalar) {
    return succeeded(field_equals(R"({"f":)" + stored + "}", "f", scalar));
  };
  CHECK((equal(R"("\u00e9")", R"("é")") && equal("1.50", "1.5") && equal("1e2", "100")));
  CHECK((equal("-0", "0") && equal("null", "null")));
  CHECK(!equal("90071992547409.93", "90071992547409.94"));
  CHECK((equal("1e999", "10e998") && !equal("1e-999", "0")));
  CHECK(!equal("9007199254740993", "9007199254740992"));
  CHECK((!equal(R"("1")", "1") && !equal("{}", "null") && !equal("[1]", "1")));
  CHECK(!succeeded(field_equals("{}", "f", "null")));
  CHECK(!field_equals("{}", "f", "[]"));
}

TEST_CASE("a path that cannot be followed is rejected, and does not count as 0") {
  const std::string_view order = R"({"items":[{"q":3}],"n":5})";
  CHECK(field_number(order, "items.0.q").error().code == FailureCode::not_a_document);
  CHECK((!has_field(order, "items.q") && !field_equals(order, "items.0.q", "3")));
  CHECK(!succeeded(has_field(R"({"tags":["a"]})", "tags.x")));
  CHECK((!field_number(order, "n.q") && !succeeded(has_field(order, "n.q"))));
}

TEST_CASE("a decimal add is exact or fails") {
  FakeBucket bucket(1);
  const auto add = [&bucket](std::string amount) {
    return state_of(
        bucket.start(txn_of({{Operation::Kind::add, "k", SharedBytes(std::move(amount))}})));
  };
  CHECK((add("0.1") == "ok" && add("0.20") == "ok" && bucket.read("k") == "0.3"));
  CHECK((add("1e37") == "overflow" && add("1e36") == "ok"));
  for (const char* amount : {"1,5", "NaN", "1e126", "1e-131"})
    CHECK(add(amount) == "invalid_argument");
  CHECK(bucket.read("k") == "1" + std::string(36, '0') + ".3");
}

TEST_CASE("a transaction compares fields, and patches and adds across shards") {
  FakeBucket bucket(2);
  const std::string item = bucket.key_in(0), cart = bucket.key_in(1);
  bucket.start(txn_of({put_op(item, R"({"stock":{"faro":1}})"), put_op(cart, R"({"n":null})")}));
  Txn txn = txn_of({add_to(item, "stock.faro", -1), add_to(cart, "n.figs", 1),
                    patch_op(cart, R"({"state":"done"})")});
  txn.compare = {
      {.key = item, .target = On::number, .op = Compare::Op::greater, .field = "stock.faro"},
      {.key = cart, .exists = false, .field = "state"},
      {.key = cart, .target = On::value, .value = SharedBytes(std::string("null")), .field = "n"},
      {.key = "absent", .target = On::number, .field = "a.b"}};
  CHECK(bytes_of(got<TxnResult>(bucket.start(txn)).results.at(0)) == "0");
  CHECK(got<TxnResult>(bucket.start(txn)).compared == std::vector{false, false, false, true});
  CHECK(bucket.read(item) == R"({"stock":{"faro":0}})");
  CHECK(bucket.read(cart) == R"({"n":{"figs":1},"state":"done"})");
}

TEST_CASE("an operation that does not fit the stored value fails the whole transaction") {
  FakeBucket bucket(1);
  bucket.properties.value_max = 64;
  const std::string stored = R"({"big":9223372036854775807,"half":0.5})";
  bucket.start(txn_of({put_op("text", "plain"), put_op("json", stored)}));
  const auto after_write = [&](Operation operation) {
    return state_of(bucket.start(txn_of({patch_op("new", "{}"), std::move(operation)})));
  };
  CHECK(after_write(patch_op("text", "{}")) == "not_a_document");
  CHECK(after_write(add_to("json", "half.x", 1)) == "not_a_document");
  CHECK(after_write(add_to("json", "half", 1)) == "not_a_number");
  CHECK(after_write(add_to("json", "big", 1)) == "overflow");
  CHECK(after_write(add_to("json", std::string(40, 'x'), 1)) == "value_too_large");
  CHECK(after_write(add_to("json", "a..b", 1)) == "invalid_argument");
  CHECK(after_write(patch_op("json", "{")) == "invalid_argument");
  CHECK((bucket.read("new") == "absent" && bucket.read("json") == stored));
}

TEST_CASE("a transaction parses a bounded amount of JSON") {
  FakeBucket bucket(1);
  bucket.start(txn_of({put_op("k", R"({"a":")" + std::string(1'000'000, 'x') + R"("})")}));
  CHECK(state_of(bucket.start(txn_of(std::vector(6, add_to("k", "n", 1))))) == "ok");
  CHECK(state_of(bucket.start(txn_of(std::vector(7, add_to("k", "n", 1))))) == "txn_too_large");
}

TEST_CASE("a patch keeps the content type, the user's metadata and, unless it renews, the expiry") {
  FakeBucket bucket(1);
  Operation put = put_op("k", "{}");
  put.content_type = "application/geo+json";
  put.meta = "\2:d\1x\1u\1y";
  put.ttl_seconds = 10;
  Operation patch = patch_op("k", R"({"a":1})");
  patch.ttl_seconds = 100;
  bucket.start(txn_of({put}));
  bucket.start(txn_of({patch}));
  const Value value = value_at(bucket, "k");
  CHECK((value.content_type == put.content_type && value.meta == "\1u\1y"));
  CHECK((value.ttl_ms > 0 && value.ttl_ms <= 10'100));
  patch.renew = true;
  bucket.start(txn_of({patch}));
  bucket.advance(20s);
  CHECK(bucket.read("k") == R"({"a":1})");
  bucket.advance(90s);
  CHECK(bucket.read("k") == "absent");
}

TEST_CASE("a field or a renewal sets a bit of the kind, and adds members to that item only") {
  const auto bytes_with = [](Operation operation) {
    return to_bytes(txn_of({std::move(operation)}));
  };
  std::string expected = bytes_with(add_to("k", "", 1));
  const std::size_t kind = expected.find("\3\1k");
  expected[kind] = '\x43';
  expected.insert(kind + 9, std::string("\1f\0", 3));
  CHECK(bytes_with(add_to("k", "f", 1)) == expected);
}

}  // namespace ouro::strong::documents_test
