// Requests for documents, counters and sets, as the coordinator and the lister receive them.
#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "kv/model/types/member_key.hpp"
#include "tests/api/bench.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api::typed_routes_test {
namespace {

using Type = cluster::BucketType;
using Headers = std::vector<std::pair<std::string_view, std::string_view>>;

const std::string path = "/v1/kv/b/k";
constexpr std::string_view digest_of_empty_object =
    "sha-256=:RBNvo1WzZ4oRRq0W9+hknpT7T8If536DEMBg9hyq/4o=:";

struct Typed : Bench {
  explicit Typed(Type type) { set_type(type); }

  /// The status and the code of the response.
  std::string outcome(HttpMethod method, const std::string& query = {}, std::string body = {},
                      Headers headers = {}) {
    const HttpResponse response = ask(method, path + query, std::move(body), std::move(headers));
    std::string status = std::to_string(response.status);
    if (response.status < 400) return status;
    return status + " " + nlohmann::json::parse(response.body.view()).value("code", "");
  }
  /// The result of a batch with one operation on the key.
  nlohmann::json in_batch(const std::string& fields) {
    return post("/v1/batch", R"({"ops":[{"bucket":"b","key":"k",)" + fields + "}]}")["results"][0];
  }
  void store(std::string text, std::string meta = {}) {
    kv::Found found;
    found.values.push_back(
        {SharedBytes(std::move(text)), "application/json", "ab", 1, 0, std::move(meta)});
    coordinator.found = found;
  }
  void list_next(const std::vector<std::string>& members, std::string cursor = {}) {
    kv::Listing page;
    for (const std::string& member : members) page.items.emplace_back().key = member;
    page.more = !cursor.empty();
    page.cursor = std::move(cursor);
    lister.pages.emplace_back(std::move(page));
  }
  /// Changes one quorum of every bucket.
  void set_quorum(unsigned cluster::BucketProperties::*quorum, unsigned count) {
    cluster::ViewParts parts = metadata.view()->parts();
    parts.defaults.*quorum = count;
    metadata.set(cluster::View(std::move(parts)));
  }
  bool wrote() const { return coordinator.had_put || coordinator.removed; }
};

std::string header(const HttpResponse& response, std::string_view name) {
  return std::string(response.fields.find(name));
}

TEST_CASE("an operation that a type lacks is wrong_type, and writes nothing") {
  const std::string wrong = "409 wrong_type";
  Typed value(Type::value), document(Type::document), counter(Type::counter), set(Type::set);
  for (Typed* const node : {&value, &counter})
    CHECK(node->outcome(HttpMethod::patch, "", "{}") == wrong);
  for (Typed* const node : {&counter, &set}) {
    CHECK(node->outcome(HttpMethod::put, "", "1") == wrong);
    CHECK(node->post("/v1/kv/b", "{}")["code"] == "wrong_type");
  }
  for (Typed* const node : {&document, &set})
    CHECK(node->outcome(HttpMethod::post, "?add=1") == wrong);
  for (Typed* const node : {&value, &document, &counter})
    CHECK(node->outcome(HttpMethod::get, "?member=a") == wrong);
  CHECK(document.outcome(HttpMethod::get, "?limit=1") == wrong);
  CHECK(document.outcome(HttpMethod::patch, "", "{}", {{"Ouro-Type", "set"}}) == wrong);
  for (const Typed* const node : {&value, &document, &counter, &set}) CHECK_FALSE(node->wrote());
}

TEST_CASE("a bucket of values rejects paging and increments as it did before types") {
  Typed node(Type::value);
  CHECK(node.outcome(HttpMethod::get, "?limit=1") == "400 bad_parameter");
  CHECK(node.outcome(HttpMethod::get, "?cursor=x") == "400 bad_parameter");
  CHECK(node.outcome(HttpMethod::post, "?add=1") == "400 cas_needs_strong");
  CHECK(header(node.ask(HttpMethod::get, path), "Ouro-Type").empty());
}

TEST_CASE("a typed bucket rejects contexts, conditions and metadata that it cannot store") {
  const std::string unsupported = "400 unsupported_field";
  Typed document(Type::document), counter(Type::counter);
  for (const HttpMethod method :
       {HttpMethod::get, HttpMethod::put, HttpMethod::patch, HttpMethod::del})
    CHECK(document.outcome(method, "", "", {{"Ouro-Context", "x"}}) == unsupported);
  CHECK(document.outcome(HttpMethod::patch, "", "{}", {{"Ouro-Meta-A", "x"}}) == unsupported);
  CHECK(document.outcome(HttpMethod::patch, "", "{}", {{"If-Match", "*"}}) ==
        "400 cas_needs_strong");
  CHECK(document.in_batch(R"("op":"patch","meta":{"a":"b"})")["code"] == "unsupported_field");
  CHECK(counter.outcome(HttpMethod::post, "?add=1", "", {{"Ouro-Context", "x"}}) == unsupported);
  CHECK(counter.in_batch(R"("op":"add","by":1,"meta":{"a":"b"})")["code"] == "unsupported_field");
  CHECK_FALSE((document.wrote() || counter.wrote()));
}

TEST_CASE("a patch reaches the coordinator with its terms, and returns 204 for a new key") {
  Typed node(Type::document);
  const Headers headers{{"Idempotency-Key", "once"}, {"Ouro-TTL", "60"}, {"Content-Type", "a/b"}};
  const HttpResponse response = node.ask(HttpMethod::patch, path + "?w=3", R"({"a":1})", headers);
  CHECK(response.status == 204);
  CHECK(header(response, "Ouro-Type") == "document");
  REQUIRE(node.coordinator.had_put);
  const kv::Put& put = *node.coordinator.had_put;
  CHECK(put.update == kv::Update::patch);
  CHECK(put.value.view() == R"({"a":1})");
  CHECK(put.content_type == "application/json");
  CHECK(put.w == 3U);
  CHECK(put.terms.idempotency_key == "once");
  CHECK(put.ttl_seconds == 60U);
}

TEST_CASE("the bytes and the digest of a request never stand for the rendered document") {
  Typed node(Type::document);
  const Headers headers{{"Repr-Digest", digest_of_empty_object},
                        {"Prefer", "return=representation"}};
  const HttpResponse written = node.ask(HttpMethod::put, path, "{}", headers);
  CHECK(written.status == 201);
  CHECK(written.body.view() == "{}");
  CHECK(header(written, "Repr-Digest").empty());
  REQUIRE(node.coordinator.had_put);
  CHECK(node.coordinator.had_put->update == kv::Update::replace);
  CHECK(node.coordinator.had_put->meta.empty());

  std::string meta;
  add_meta(meta, meta_sha256, std::string(32, 'x'));
  add_meta(meta, "author", "ann");
  node.store("{}", meta);
  const HttpResponse read = node.ask(HttpMethod::get, path);
  CHECK(header(read, "Repr-Digest").empty());
  CHECK(header(read, "Ouro-Meta-author") == "ann");
  CHECK(header(node.ask(HttpMethod::get, path, "", {{"Want-Repr-Digest", "sha-256=1"}}),
               "Repr-Digest") == digest_of_empty_object);
}

TEST_CASE("an increment passes its amount and quorum on, and returns the sum") {
  Typed node(Type::counter);
  node.coordinator.written->sum = "39";
  const HttpResponse response = node.ask(HttpMethod::post, path + "?add=-003&consistency=one");
  CHECK(response.status == 200);
  CHECK(response.body.view() == "39");
  CHECK(header(response, "Content-Type") == "text/plain");
  REQUIRE(node.coordinator.had_put);
  CHECK(node.coordinator.had_put->update == kv::Update::add);
  CHECK(node.coordinator.had_put->value.view() == "-3");
  CHECK(node.coordinator.had_put->w == 1U);
  for (const std::string amount : {"", "1.5", "x", "9223372036854775808"})
    CHECK(node.outcome(HttpMethod::post, "?add=" + amount) == "400 bad_parameter");
}

TEST_CASE("the failures of typed writes have their own codes") {
  Typed node(Type::document);
  for (const auto& [code, expected] : std::vector<std::pair<kv::FailureCode, std::string>>{
           {kv::FailureCode::wrong_type, "409 wrong_type"},
           {kv::FailureCode::bad_body, "400 bad_body"},
           {kv::FailureCode::too_large, "413 value_too_large"},
           {kv::FailureCode::overflow, "409 overflow"},
           {kv::FailureCode::attempt_too_old, "409 attempt_too_old"}}) {
    node.coordinator.written = kv::Failure{code, "why"};
    CHECK(node.outcome(HttpMethod::patch, "", "{}") == expected);
  }
}

TEST_CASE("the amount of an add in a batch is a 64-bit integer") {
  Typed node(Type::counter);
  node.coordinator.written->sum = "7";
  for (const std::string by : {"5", "-9223372036854775808", "9223372036854775807"}) {
    const nlohmann::json result = node.in_batch(R"("by":)" + by + R"(,"op":"add")");
    CHECK(result["status"] == 200);
    CHECK(result["value"] == "7");
    CHECK(node.coordinator.had_put->value.view() == by);
  }
  for (const std::string fields : {"", R"(,"by":1.5)", R"(,"by":9223372036854775808)",
                                   R"(,"by":"x")", R"(,"by":1,"by":2)", R"(,"by":1,"value":"2")"}) {
    CAPTURE(fields);
    CHECK(node.in_batch(R"("op":"add")" + fields)["code"] == "bad_operation");
  }
  CHECK(node.in_batch(R"("op":"get","by":1)")["code"] == "bad_parameter");
}

TEST_CASE("a batch rejects the headers that its patches and adds would have to obey") {
  Typed node(Type::document);
  for (const std::string op : {R"("op":"patch")", R"("op":"add","by":1)"}) {
    const std::string body = R"({"ops":[{"bucket":"b","key":"k",)" + op + "}]}";
    CHECK(node.ask(HttpMethod::post, "/v1/batch", body, {{"Ouro-TTL", "1"}}).status == 400);
  }
}

TEST_CASE("a malformed or oversized patch of a set changes nothing") {
  Typed node(Type::set);
  for (const std::string body :
       {"", "[]", R"({"add":"a"})", R"({"add":[1]})", R"({"add":[["a"]]})", R"({"put":["a"]})",
        R"({"put":1})", R"({"add":["a"],"add":["b"]})", R"({"add":["a"],"remove":["a"]})",
        "{\"add\":[\"\xff\"]}", R"({"add":["a"])"}) {
    CAPTURE(body);
    CHECK(node.outcome(HttpMethod::patch, "", body) == "400 bad_body");
  }
  nlohmann::json many{{"remove", nlohmann::json::array({"last"})}};
  for (int i = 0; i < 1000; ++i) many["add"].push_back(std::to_string(i));
  CHECK(node.outcome(HttpMethod::patch, "", many.dump()) == "413 value_too_large");
  CHECK_FALSE(node.wrote());
}

TEST_CASE("the patch of a set writes and removes its members") {
  Typed node(Type::set);
  CHECK(node.outcome(HttpMethod::patch, "", R"({"add":["a"],"remove":["b"]})",
                     {{"Ouro-TTL", "60"}, {"Ouro-Type", "set"}}) == "204");
  REQUIRE((node.coordinator.had_put && node.coordinator.removed));
  CHECK(node.coordinator.had_put->name.key == kv::member_key("k", "a"));
  CHECK(node.coordinator.had_put->ttl_seconds == 60U);
  CHECK(node.coordinator.removed->name.key == kv::member_key("k", "b"));
}

TEST_CASE("a request that changes no member still reports the replicas of the set") {
  Typed node(Type::set);
  const HttpResponse patched = node.ask(HttpMethod::patch, path, "{}");
  const HttpResponse deleted = node.ask(HttpMethod::del, path);
  CHECK(patched.status == 204);
  CHECK(deleted.status == 404);
  CHECK(header(patched, "Ouro-Replicas") == "0/3");
  CHECK(header(deleted, "Ouro-Replicas") == "0/3");
}

TEST_CASE("a test for a member returns it as JSON, or 404") {
  Typed node(Type::set);
  const HttpResponse absent = node.ask(HttpMethod::get, path + "?member=a");
  CHECK(absent.status == 404);
  CHECK(header(absent, "Ouro-Type") == "set");
  node.store("");
  CHECK(node.ask(HttpMethod::get, path + "?member=%22%0A").body.view() == R"({"member":"\"\n"})");
  CHECK(node.coordinator.got->name.key == kv::member_key("k", "\"\n"));
  CHECK(node.outcome(HttpMethod::get, "?member=a&limit=1") == "400 bad_parameter");
  CHECK(node.outcome(HttpMethod::get, "?member=%ff") == "400 bad_parameter");
}

TEST_CASE("a set is read in pages, and only an empty first page is 404") {
  Typed node(Type::set);
  node.list_next({"a", "b"}, "next");
  CHECK(node.ask(HttpMethod::get, path + "?limit=2").body.view() ==
        R"({"members":["a","b"],"more":true,"cursor":"next"})");
  CHECK(node.lister.asked.back().limit == 2);
  CHECK(node.ask(HttpMethod::get, path + "?cursor=next").body.view() ==
        R"({"members":[],"more":false,"cursor":""})");
  CHECK(node.lister.asked.back().cursor == "next");
  CHECK(node.outcome(HttpMethod::get) == "404 not_found");
  CHECK(node.outcome(HttpMethod::get, "?limit=0") == "400 bad_parameter");
}

TEST_CASE("a page of a set is validated by its ETag and never by a date") {
  Typed node(Type::set);
  const auto status = [&node](const std::string& member, Headers headers) {
    node.list_next({member});
    return node.outcome(HttpMethod::get, "", "", std::move(headers));
  };
  node.list_next({"a"});
  const HttpResponse first = node.ask(HttpMethod::get, path);
  const std::string etag = header(first, "ETag");
  CHECK(header(first, "Last-Modified").empty());
  CHECK(status("a", {{"If-None-Match", etag}}) == "304");
  CHECK(status("b", {{"If-None-Match", etag}}) == "200");
  CHECK(status("b", {{"If-Match", etag}}) == "412 precondition_failed");
  CHECK(status("a", {{"If-Modified-Since", "Thu, 01 Jan 2015 00:00:00 GMT"}}) == "200");
  CHECK(status("a", {{"Range", "bytes=0-3"}}) == "206");
}

TEST_CASE("a document or a counter ignores conditions on dates") {
  for (const Type type : {Type::document, Type::counter}) {
    Typed node(type);
    node.store("1");
    node.coordinator.found->values.front().modified = 1'500'000'000'000'000;  // in 2017
    CHECK(node.outcome(HttpMethod::get, "", "",
                       {{"If-Modified-Since", "Wed, 01 Jan 2020 00:00:00 GMT"}}) == "200");
    CHECK(node.outcome(HttpMethod::get, "", "",
                       {{"If-Unmodified-Since", "Thu, 01 Jan 2015 00:00:00 GMT"}}) == "200");
    CHECK(node.outcome(HttpMethod::get, "", "", {{"If-None-Match", R"("ab")"}}) == "304");
  }
}

TEST_CASE("a bucket of values rejects a request that expects another type") {
  Typed node(Type::value);
  const std::string wrong = "409 wrong_type";
  CHECK(node.outcome(HttpMethod::put, "", "{}", {{"Ouro-Type", "document"}}) == wrong);
  CHECK(node.outcome(HttpMethod::del, "", "", {{"Ouro-Type", "counter"}}) == wrong);
  CHECK(node.outcome(HttpMethod::get, "", "", {{"Ouro-Type", "set"}}) == wrong);
  CHECK(node.outcome(HttpMethod::post, "?add=1", "", {{"Ouro-Type", "counter"}}) == wrong);
  CHECK_FALSE(node.wrote());
}

TEST_CASE("a batch has no more keyed writes to a typed key than the key remembers") {
  const auto adds = [](unsigned count, bool own_keys) {
    nlohmann::json body;
    for (unsigned i = 0; i < count; ++i) {
      nlohmann::json add{{"op", "add"}, {"bucket", "b"}, {"key", "k"}, {"by", 1}};
      if (own_keys) add["idempotency_key"] = std::to_string(i);
      body["ops"].push_back(std::move(add));
    }
    return body.dump();
  };
  Typed node(Type::counter);
  node.coordinator.written->sum = "1";
  const Headers keyed{{"Idempotency-Key", "once"}};
  CHECK(node.ask(HttpMethod::post, "/v1/batch", adds(257, false), keyed).status == 413);
  CHECK(node.post("/v1/batch", adds(257, true))["code"] == "batch_too_large");
  CHECK_FALSE(node.wrote());
  CHECK(node.ask(HttpMethod::post, "/v1/batch", adds(256, false), keyed).status == 200);
  CHECK(node.ask(HttpMethod::post, "/v1/batch", adds(257, false)).status == 200);
}

TEST_CASE("a page of a set reads as many primaries as its bucket demands") {
  Typed node(Type::set);
  node.set_quorum(&cluster::BucketProperties::pr, 3);
  node.list_next({"a"});
  CHECK(header(node.ask(HttpMethod::get, path), "Ouro-Replicas") == "3/3");
  CHECK(node.lister.asked.back().pr == 3U);
}

TEST_CASE("the delete of a set needs no majority if its bucket has w=1") {
  Typed node(Type::set);
  node.set_quorum(&cluster::BucketProperties::w, 1);
  node.ask(HttpMethod::del, path);
  CHECK(node.lister.asked.back().r == 1U);
  CHECK_FALSE(node.lister.asked.back().partial);  // that would remove nothing without a primary
  node.ask(HttpMethod::del, path + "?w=2");
  CHECK(node.lister.asked.back().r == kv::majority_of_each);
}

TEST_CASE("the delete of a set reads a majority if its bucket's pw raises w") {
  Typed node(Type::set);
  node.set_quorum(&cluster::BucketProperties::pw, 2);
  node.ask(HttpMethod::del, path + "?w=1");
  CHECK(node.lister.asked.back().r == kv::majority_of_each);
}

TEST_CASE("a set is located where its members are") {
  Typed node(Type::set);
  const auto view = node.metadata.view();
  const std::string name("a\0b", 3);
  const ring::Token token =
      kv::token_of_key(view->hash_seed(), "b", view->bucket("b"), kv::member_key(name, "m"));
  CHECK(node.json("/v1/ring/locate/b/a%00b")["token"] == hex16(token));
}

}  // namespace
}  // namespace ouro::api::typed_routes_test
