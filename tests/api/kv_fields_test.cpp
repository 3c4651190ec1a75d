#include "api/data/kv_fields.hpp"

#include "api/http/value_meta.hpp"
#include "tests/support/catch.hpp"

namespace kv_fields_test {

using namespace ouro;
using namespace ouro::api;

namespace {

HttpHead head_of(HttpMethod method,
                 std::vector<std::pair<std::string_view, std::string_view>> fields) {
  HttpHead head;
  head.method = method;
  head.fields = std::move(fields);
  return head;
}

std::string refused(HttpMethod method, std::string_view name, std::string_view value) {
  const Checked<KvFields> fields = read_fields(head_of(method, {{name, value}}));
  return fields ? "" : fields.error().code;
}

}  // namespace

TEST_CASE("the fields of a write are read in any case") {
  const auto fields = read_fields(head_of(
      HttpMethod::put, {{"content-type", "a/b; c=\"d\""}, {"OURO-CONTEXT", "abc"}, {"X", "y"}}));
  REQUIRE(fields.has_value());
  CHECK(fields->content_type == "a/b; c=\"d\"");
  CHECK(fields->context == "abc");
  CHECK(fields->accept.data() == nullptr);
}

TEST_CASE("what would be lost silently is refused") {
  CHECK(refused(HttpMethod::put, "Content-Type", std::string(257, 'x')) == "bad_content_type");
  CHECK(refused(HttpMethod::put, "Content-Type", std::string(256, 'x')).empty());
  CHECK(refused(HttpMethod::put, "Idempotency-Key", "") == "bad_idempotency_key");
  CHECK(refused(HttpMethod::put, "Idempotency-Key", std::string(257, 'x')) ==
        "bad_idempotency_key");
  CHECK(refused(HttpMethod::put, "Ouro-Meta-", "x") == "bad_meta");
}

TEST_CASE("what can be said once is refused when it is said twice") {
  const auto twice = [](std::string_view name) {
    const auto fields = read_fields(head_of(HttpMethod::put, {{name, "a"}, {name, "b"}}));
    return fields ? "" : fields.error().code;
  };
  CHECK(twice("Ouro-Context") == "bad_context");
  CHECK(twice("Content-Type") == "bad_content_type");
  CHECK(twice("Idempotency-Key") == "repeated_field");
  CHECK(twice("Accept").empty());
}

TEST_CASE("an idempotency key may stand in quotes") {
  const auto key_of = [](std::string_view sent) {
    return std::string(
        read_fields(head_of(HttpMethod::put, {{"Idempotency-Key", sent}}))->idempotency_key);
  };
  CHECK(key_of("\"8e03\"") == "8e03");
  CHECK(key_of("8e03") == "8e03");
}

TEST_CASE("metadata is kept by its name in lower case, and only of writes") {
  const std::vector<std::pair<std::string_view, std::string_view>> sent{
      {"Ouro-Meta-Author", "Ana"}, {"ouro-meta-x", ""}, {"Other", "y"}};
  const auto fields = read_fields(head_of(HttpMethod::put, sent));
  REQUIRE(fields.has_value());
  const std::vector<MetaItem> items = read_meta(fields->meta);
  REQUIRE(items.size() == 2);
  CHECK(items[0].name == "author");
  CHECK(items[0].value == "Ana");
  CHECK(items[1].name == "x");
  CHECK(read_fields(head_of(HttpMethod::get, sent))->meta.empty());
}

TEST_CASE("metadata that is damaged ends where it is damaged") {
  std::string meta;
  add_meta(meta, "a", "1");
  add_meta(meta, "b", "2");
  CHECK(read_meta(std::string_view(meta).substr(0, meta.size() - 1)).size() == 1);
  CHECK(read_meta("\xff\xff").empty());
  CHECK(find_meta(meta, "b") == "2");
  CHECK(find_meta(meta, "c").data() == nullptr);
}

TEST_CASE("an entity tag is found in a list") {
  CHECK(names_etag("\"0123456789abcdef\"", "0123456789abcdef"));
  CHECK(names_etag("\"x\" , W/\"0123456789abcdef\"", "0123456789abcdef"));
  CHECK(names_etag("*", "0123456789abcdef"));
  CHECK(!names_etag(",", ""));
  CHECK(names_etag("0123456789abcdef", "0123456789abcdef"));
  CHECK(!names_etag("\"0123456789abcde\"", "0123456789abcdef"));
  CHECK(!names_etag("", "0123456789abcdef"));
}

TEST_CASE("a client takes a type unless it only names others") {
  CHECK(accepts("", "application/json"));
  CHECK(accepts("*/*", "application/json"));
  CHECK(accepts("text/html, application/json;q=0.9", "application/json"));
  CHECK(accepts("Application/*", "application/json"));
  CHECK(!accepts("application/octet-stream", "application/json"));
  CHECK(!accepts("text/html, text/*;q=0.1", "application/json"));
  CHECK(accepts("multipart/mixed", "multipart/mixed"));
}

TEST_CASE("a preference is found among others") {
  CHECK(prefers("wait=5, Return=Representation; x=1", "return=representation"));
  CHECK(!prefers("return=minimal", "return=representation"));
  CHECK(!prefers("", "return=representation"));
}

}  // namespace kv_fields_test
