#include "api/http/content_coding.hpp"
#include "api/http/digest.hpp"
#include "api/http/value_meta.hpp"
#include "tests/api/bench.hpp"

namespace kv_routes_test {

using namespace ouro;
using namespace ouro::api;

namespace {

using Fields = std::vector<std::pair<std::string_view, std::string_view>>;

// Of "hello": made with gzip -n, zstd and sha256sum.
constexpr std::string_view hello_gzip(
    "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\xcb\x48\xcd\xc9\xc9\x07\x00\x86\xa6\x10\x36\x05\x00"
    "\x00\x00",
    25);
constexpr std::string_view hello_zstd("\x28\xb5\x2f\xfd\x20\x05\x29\x00\x00hello", 14);
constexpr std::string_view hello_sha256 = "sha-256=:LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=:";

std::string code_of(const HttpResponse& response) {
  return nlohmann::json::parse(response.body.view())["code"];
}

std::string field(const HttpResponse& response, std::string_view name) {
  return std::string(response.fields.find(name));
}

HttpResponse put(Bench& bench, std::string body, Fields fields) {
  return bench.ask(HttpMethod::put, "/v1/kv/b/k", std::move(body), std::move(fields));
}

kv::Found found_of(std::string bytes, std::string type) {
  return {{{SharedBytes(std::move(bytes)), std::move(type), "ab", 1}}, "c", 2, 3, 1, 2};
}

}  // namespace

TEST_CASE("a read returns its outcome and counts once, whether or not it has to wait") {
  for (const bool waits : {false, true}) {
    CAPTURE(waits);
    Bench bench;
    bench.coordinator.reads_wait = waits;
    bench.coordinator.found = found_of("hello", "text/plain");
    CHECK(bench.ask(HttpMethod::get, "/v1/kv/b/k").body.view() == "hello");
    CHECK(bench.coordinator.got.value().name.key == "k");
    bench.coordinator.found = kv::Failure{kv::FailureCode::timeout, "too late"};
    CHECK(bench.ask(HttpMethod::get, "/v1/kv/b/k").status == 504);
    const auto& reads = bench.statistics.operations[kv::Operation::get];
    CHECK(reads[kv::Ended::ok].value() == 1);
    CHECK(reads[kv::Ended::timeout].value() == 1);
  }
}

TEST_CASE("all terms of a write reach the coordinator") {
  Bench bench;
  bench.ask(HttpMethod::put, "/v1/kv/b/k?w=2&pw=1&durability=memory&sloppy=false", "x",
            {{"Ouro-TTL", "60"}, {"Idempotency-Key", "once"}, {"Ouro-Meta-A", "b"}});
  REQUIRE(bench.coordinator.had_put.has_value());
  const kv::Put& sent = *bench.coordinator.had_put;
  CHECK(sent.w == 2u);
  CHECK(sent.terms.pw == 1u);
  CHECK(sent.terms.durability == cluster::Durability::memory);
  CHECK(sent.terms.sloppy == false);
  CHECK(sent.terms.idempotency_key == "once");
  CHECK(sent.ttl_seconds == 60u);
  CHECK(find_meta(sent.meta, "a") == "b");
  CHECK(code_of(put(bench, "x", {{"Ouro-TTL", "1m"}})) == "bad_ttl");
}

TEST_CASE("Ouro-Retry reaches the coordinator, and a keyed write learns the time", "[sessions]") {
  Bench bench;
  CHECK(put(bench, "x", {}).fields.find("Ouro-Time").empty());
  CHECK_FALSE(put(bench, "x", {{"Idempotency-Key", "once"}}).fields.find("Ouro-Time").empty());
  CHECK(bench.coordinator.had_put.value().terms.attempt == kv::Attempt::first);
  put(bench, "x", {{"Idempotency-Key", "once"}, {"Ouro-Retry", "1"}});
  CHECK(bench.coordinator.had_put.value().terms.attempt == kv::Attempt::retry);
  CHECK(code_of(put(bench, "x", {{"Ouro-Retry", "yes"}})) == "bad_idempotency_key");
}

TEST_CASE("Ouro-TTL: keep reaches the coordinator in place of a TTL") {
  Bench bench;
  put(bench, "x", {{"Ouro-TTL", "keep"}});
  REQUIRE(bench.coordinator.had_put.has_value());
  CHECK(bench.coordinator.had_put->terms.keep_ttl);
  CHECK_FALSE(bench.coordinator.had_put->ttl_seconds.has_value());
  CHECK(code_of(put(bench, "x", {{"Ouro-TTL", "keeps"}})) == "bad_ttl");
}

TEST_CASE("a packed value is kept unpacked") {
  for (const auto& [coding, bytes] : Fields{{"gzip", hello_gzip}, {"zstd", hello_zstd}}) {
    CAPTURE(coding);
    Bench bench;
    CHECK(put(bench, std::string(bytes), {{"Content-Encoding", coding}}).status == 201);
    REQUIRE(bench.coordinator.had_put.has_value());
    CHECK(bench.coordinator.had_put->value.view() == "hello");
  }
}

TEST_CASE("a body that is not packed as it says is refused") {
  Bench bench;
  for (const char* coding : {"gzip", "zstd"}) {
    CAPTURE(coding);
    const std::string whole(coding[0] == 'g' ? hello_gzip : hello_zstd);
    CHECK(code_of(put(bench, "hello", {{"Content-Encoding", coding}})) == "bad_encoding");
    CHECK(code_of(put(bench, "", {{"Content-Encoding", coding}})) == "bad_encoding");
    CHECK(code_of(put(bench, whole.substr(0, whole.size() - 3), {{"Content-Encoding", coding}})) ==
          "bad_encoding");
  }
  CHECK(put(bench, "x", {{"Content-Encoding", "br"}}).status == 415);
  CHECK(!bench.coordinator.had_put);
}

TEST_CASE("what unpacks to more than a value may have is refused") {
  Bench bench;
  for (const Coding coding : {Coding::gzip, Coding::zstd}) {
    HttpResponse big;
    big.set("Content-Type", "text/plain");
    big.body = SharedBytes(std::string(4 << 20, 'x'));
    REQUIRE(sim::run(bench.scheduler, bench.life, pack({}, big, coding, Unsent(0)),
                     std::chrono::hours(1)));
    const HttpResponse* const small = &big;
    REQUIRE(small->body.size() < 100'000);
    const std::string once(small->body.view());
    const std::string name = field(*small, "Content-Encoding");
    CHECK(put(bench, once + once + once, {{"Content-Encoding", name}}).status == 413);
  }
  CHECK(!bench.coordinator.had_put);
}

TEST_CASE("a value that does not fit its digest is refused, and one that fits keeps it") {
  Bench bench;
  CHECK(code_of(put(bench, "hellO", {{"Repr-Digest", hello_sha256}})) == "digest_mismatch");
  CHECK(code_of(put(bench, "hello", {{"Repr-Digest", "sha-256=hello"}})) == "bad_digest");
  CHECK(code_of(put(bench, "hello", {{"Repr-Digest", "md5=:AAAA:"}})) == "bad_digest");
  CHECK(!bench.coordinator.had_put);
  CHECK(put(bench, "hello", {{"Repr-Digest", hello_sha256}}).status == 201);
  REQUIRE(bench.coordinator.had_put.has_value());
  CHECK(digest_field(find_meta(bench.coordinator.had_put->meta, meta_sha256)) == hello_sha256);
}

TEST_CASE("the digest of a packed body is compared and not kept: the value is another") {
  Bench bench;
  CHECK(code_of(put(bench, std::string(hello_gzip),
                    {{"Content-Encoding", "gzip"}, {"Repr-Digest", hello_sha256}})) ==
        "digest_mismatch");
}

TEST_CASE("a digest that was not kept is made for those who ask") {
  Bench bench;
  bench.coordinator.found = found_of("hello", "text/plain");
  CHECK(field(bench.ask(HttpMethod::get, "/v1/kv/b/k"), "Repr-Digest").empty());
  const HttpResponse response =
      bench.ask(HttpMethod::get, "/v1/kv/b/k", "", {{"Want-Repr-Digest", "sha-256=1"}});
  CHECK(field(response, "Repr-Digest") == hello_sha256);
}

TEST_CASE("text is packed for those who take that, where it pays") {
  Bench bench;
  const auto ask = [&bench](std::string bytes, std::string type, std::string_view accept) {
    bench.coordinator.found = found_of(std::move(bytes), std::move(type));
    return bench.ask(HttpMethod::get, "/v1/kv/b/k", "", {{"Accept-Encoding", accept}});
  };
  const std::string text(10000, 'x');
  const HttpResponse response = ask(text, "text/plain; charset=utf-8", "gzip, deflate, br, zstd");
  CHECK(field(response, "Content-Encoding") == "zstd");
  CHECK(field(response, "ETag") == "W/\"ab\"");
  CHECK(response.body.size() < 1000);
  CHECK(field(ask(text, "application/json", "gzip"), "Content-Encoding") == "gzip");
  CHECK(field(ask(text, "application/json", "gzip;q=0"), "Content-Encoding").empty());
  CHECK(field(ask(text, "image/png", "gzip"), "Content-Encoding").empty());
  CHECK(field(ask("short", "text/plain", "gzip"), "Content-Encoding").empty());
}

TEST_CASE("a client may name its request") {
  Bench bench;
  const auto id_for = [&bench](std::string_view id) {
    return field(bench.ask(HttpMethod::get, "/livez", "", {{"X-Request-Id", id}}), "X-Request-Id");
  };
  CHECK(id_for("order-17.b_2") == "order-17.b_2");
  CHECK(id_for("a b").size() == 15);
  CHECK(id_for(std::string(65, 'a')).size() == 15);
}

}  // namespace kv_routes_test
