#include "api/keys/txn_json.hpp"
#include "api/strong/conditions.hpp"
#include "api/strong/request_json.hpp"
#include "api/strong/response_json.hpp"
#include "strong/model/encoding.hpp"
#include "tests/support/catch.hpp"

#include <limits>
#include <string>
#include <utility>

namespace ouro::api::strong_requests_test {
namespace {

using Kind = strong::Operation::Kind;

template <class T>
std::string code_of(const Checked<T>& parsed) {
  return parsed ? "" : parsed.error().code;
}

template <class T>
T accepted(Checked<T> parsed) {
  REQUIRE(code_of(parsed).empty());
  return *std::move(parsed);
}

TEST_CASE("a transaction is parsed with its fence and both branches") {
  const Checked<strong::Txn> txn = parse_txn(R"({
      "fence":{"lock":"job","token":"0000100000000002"},
      "compare":[{"key":"a","op":">=","number":-9223372036854775808},
                 {"key_base64":"/w==","etag":"\"0000100000000003\""},
                 {"key":"c","op":"!=","value":""},{"key":"d","exists":false}],
      "then":[{"op":"add","key":"a","by":-5},
              {"op":"put","key":"b","value_base64":"AA==","ttl":0,"lease":"none","meta":{"By":"x"}}],
      "else":[{"op":"delete","key":"a"}]})");
  REQUIRE(code_of(txn).empty());
  CHECK(txn->fence->token == 0x100000000002);
  CHECK(txn->compare.at(0).op == strong::Compare::Op::greater_equal);
  CHECK(txn->compare.at(0).number == std::numeric_limits<std::int64_t>::min());
  CHECK((txn->compare.at(1).key == "\xff" && txn->compare.at(1).etag == 0x100000000003));
  CHECK(txn->compare.at(2).target == strong::Compare::Target::value);
  CHECK_FALSE(txn->compare.at(3).exists);
  CHECK((txn->then.at(0).kind == Kind::add && txn->then.at(0).by == -5));
  const strong::Operation& put = txn->then.at(1);
  CHECK((put.value.size() == 1 && put.ttl_seconds == 0U && put.lease == 0U));
  CHECK(put.meta == "\2by\1x");
  CHECK(txn->otherwise.at(0).kind == Kind::remove);
}

TEST_CASE("a compare, a get and a delete take a range in place of a key") {
  const strong::Txn txn = accepted(parse_txn(R"({
      "compare":[{"prefix":"","op":"<","count":3}],
      "then":[{"op":"get","start_base64":"/w==","keys_only":true},
              {"op":"delete","prefix":"a/","end":"a/m"},{"op":"get","key":"a"}]})"));
  const strong::Compare& compare = txn.compare.at(0);
  CHECK((compare.range && compare.target == strong::Compare::Target::count && compare.number == 3));
  CHECK((txn.then.at(0).range.value().start == "\xff" && txn.then.at(0).keys_only));
  CHECK((txn.then.at(1).range.value().prefix == "a/" && txn.then.at(1).range->end == "a/m"));
  CHECK_FALSE(txn.then.at(2).range.has_value());
}

TEST_CASE("every write takes a TTL, and only a put has to keep one") {
  const strong::Txn txn = accepted(parse_txn(R"({"then":[
      {"op":"add","key":"a","by":1,"ttl":60},{"op":"append","key":"a","value":"","ttl":"keep"},
      {"op":"put","key":"a","value":"","ttl":"keep"}]})"));
  CHECK(txn.then.at(0).ttl_seconds == 60U);
  CHECK((!txn.then.at(1).keep_ttl && !txn.then.at(1).ttl_seconds));
  CHECK((txn.then.at(2).keep_ttl && !txn.then.at(2).ttl_seconds));
}

// Receipts hash these bytes, so a retry across an upgrade depends on them.
TEST_CASE("the operations of a transaction are encoded as in release 0.5.0") {
  const strong::Txn txn = accepted(parse_txn(R"({"then":[
      {"op":"put","key":"k","value":"a\n","content_type":"","meta":{"a":"1","B":"2"}},
      {"op":"append","key":"k","value_base64":"YQ==","ttl":"keep"},
      {"op":"add","key":"k","by":1.50,"decimal":true,"field":"f"},
      {"op":"add","key":"k","by":-0,"decimal":true},
      {"op":"add","key":"k","by":-3,"decimal":false,"ttl":"keep"},
      {"key":"k","value":"{}","renew":true,"ttl":5,"op":"patch"},{"op":"delete","key":"k"}]})"));
  const auto bytes = [](const char* text) { return SharedBytes(std::string(text)); };
  strong::Txn expected;
  expected.then = {
      {Kind::put, "k", bytes("a\n"), "application/octet-stream", "\001b\0012\001a\0011"},
      {Kind::append, "k", bytes("a"), "application/octet-stream"},
      {Kind::add, "k", bytes("1.50"), "application/json"},
      {Kind::add, "k", bytes("0"), "text/plain"},
      {Kind::add, "k", {}, "text/plain"},
      {Kind::patch, "k", bytes("{}"), "application/json", "", 5},
      {Kind::remove, "k"}};
  expected.then[2].field = "f";
  expected.then[4].by = -3;
  expected.then[5].renew = true;
  CHECK(strong::to_bytes(txn) == strong::to_bytes(expected));
}

TEST_CASE("a malformed transaction is a bad body") {
  for (const char* const body : {
           "",
           "[]",
           "{}",
           R"({"then":[]})",
           R"({"then":{}})",
           R"({"then":[1]})",
           R"({"than":[{"op":"get","key":"a"}]})",
           R"({"then":[{"op":"swap","key":"a"}]})",
           R"({"then":[{"op":"get"}]})",
           R"({"then":[{"op":"get","key":""}]})",
           R"({"then":[{"op":"get","key":"a","key_base64":"YQ=="}]})",
           R"({"then":[{"op":"get","key":"a","value":"x"}]})",
           R"({"then":[{"op":"put","key":"a"}]})",
           R"({"then":[{"op":"put","key":"a","value_base64":"!"}]})",
           R"({"then":[{"op":"put","key":"a","value":"","content_type":"a\r\nb: c"}]})",
           R"({"then":[{"op":"put","key":"a","value":"","meta":{"a b":"c"}}]})",
           R"({"then":[{"op":"append","key":"a","value":"","ttl":"1"}]})",
           R"({"then":[{"op":"get","key":"a","ttl":1}]})",
           R"({"then":[{"op":"get","key":"a","keys_only":true}]})",
           R"({"then":[{"op":"get","key":"a","prefix":"a"}]})",
           R"({"then":[{"op":"get","start":"a","start_base64":"YQ=="}]})",
           R"({"then":[{"op":"delete","prefix":null}]})",
           R"({"then":[{"op":"delete","prefix":"a","keys_only":true}]})",
           R"({"then":[{"op":"add","prefix":"a","by":1}]})",
           R"({"compare":[{"prefix":"a"}]})",
           R"({"compare":[{"prefix":"a","count":"1"}]})",
           R"({"compare":[{"prefix":"a","count":1,"exists":true}]})",
           R"({"compare":[{"prefix":"a","op":"<","etag":"1"}]})",
           R"({"then":[{"op":"add","key":"a","by":1.5}]})",
           R"({"then":[{"op":"add","key":"a","by":9223372036854775808}]})",
           R"({"compare":[{"key":"a"}]})",
           R"({"compare":[{"key":"a","exists":true,"number":1}]})",
           R"({"compare":[{"key":"a","op":"<","value":"x"}]})",
           R"({"compare":[{"key":"a","op":"=","number":1}]})",
           R"({"fence":{"lock":"a"},"then":[{"op":"get","key":"a"}]})",
       }) {
    CAPTURE(body);
    CHECK(code_of(parse_txn(body)) == "bad_body");
  }
  const std::string nested = std::string(100'000, '[') + std::string(100'000, ']');
  CHECK(code_of(parse_txn(R"({"then":[)" + nested + "]}")) == "bad_body");
}

TEST_CASE("a list of a transaction has at most 128 items") {
  const std::string item = R"({"op":"get","key":"[[[[[[[[[,\""})";
  std::string items = item;
  for (std::size_t i = 1; i < strong::txn_items_max; ++i) items.append(",").append(item);
  CHECK(code_of(parse_txn(R"({"else":[)" + items + "]}")).empty());
  CHECK(code_of(parse_txn(R"({"else":[)" + items + "," + item + "]}")) == "txn_too_large");
}

TEST_CASE("the TTL of a lease and the wait for a lock are bounded") {
  CHECK(accepted(parse_lease_ttl(R"({"ttl":86400})")) == 86'400);
  for (const char* const body : {R"({"ttl":0})", R"({"ttl":-1})", R"({"ttl":86401})"})
    CHECK(code_of(parse_lease_ttl(body)) == "bad_ttl");
  for (const char* const body : {"", "{}", R"({"ttl":"5"})", R"({"ttl":5,"id":1})"})
    CHECK(code_of(parse_lease_ttl(body)) == "bad_body");
  CHECK(accepted(parse_acquire(R"({"lease":"x","wait":60})")).wait == std::chrono::seconds(60));
  for (const char* const body : {"{}", R"({"lease":1})", R"({"lease":"x","wait":61})"})
    CHECK(code_of(parse_acquire(body)) == "bad_body");
}

TEST_CASE("If-Fence names one lock and one token") {
  for (const char* const text : {"lock=job;token=0000100000000002",
                                 "token=0000100000000002; lock=job", "job:0000100000000002"}) {
    const strong::Fence fence = accepted(parse_fence(text));
    CHECK((fence.lock == "job" && fence.token == 0x100000000002));
  }
  for (const char* const text :
       {"", "job", "job:1", "lock=job", "lock=;token=1", "lock=a;token=1;token=2", "a=b;token=1"})
    CHECK(code_of(parse_fence(text)) == "bad_fence");
}

TEST_CASE("the name in If-Fence may itself end like a token") {
  const std::string name = "a/b:0000100000000001", token = "0000100000000002";
  const std::vector texts{name + ":" + token, "lock=" + name + ";token=" + token,
                          "token=" + token + ";lock=" + name};
  for (const std::string& text : texts) {
    const strong::Fence fence = accepted(parse_fence(text));
    CHECK((fence.lock == name && fence.token == 0x100000000002));
  }
}

TEST_CASE("the result of a range has a count, and that of a get also an ETag and items") {
  const strong::Listed item{"k", {1, SharedBytes(std::string("v")), "a/b"}};
  const strong::TxnResult result{true,
                                 {},
                                 {{Kind::get, true, {}, strong::RangeResult{1, 2, {item}}},
                                  {Kind::get, true, {}, strong::RangeResult{1, 2, {item}, true}},
                                  {Kind::remove, false, {}, strong::RangeResult{}}}};
  CHECK(txn_result_json(result) ==
        R"({"succeeded":true,"compared":[],"results":[)"
        R"({"status":200,"count":1,"etag":"0000000000000002","items":[)"
        R"({"key":"k","etag":"0000000000000001","value":"v","content_type":"a/b"}]},)"
        R"({"status":200,"count":1,"etag":"0000000000000002","items":[)"
        R"({"key":"k","etag":"0000000000000001","content_type":"a/b"}]},)"
        R"({"status":200,"count":0}]})"
        "\n");
}

TEST_CASE("an ETag counts whether it is bare, quoted or weak") {
  const char* const list = R"("0000100000000001", W/"0000100000000002", 0000100000000003, "x")";
  CHECK(parse_etags(list).etags.size() == 3);
  CHECK_FALSE(parse_etags(list).any);
  CHECK(parse_etags("*").any);
}

TEST_CASE("each operation of a transaction has the status of its own request") {
  const strong::Value value{1, SharedBytes(std::string("2")), "text/plain"};
  const strong::TxnResult result{false,
                                 {true, false},
                                 {{Kind::get, true, value},
                                  {Kind::get, false},
                                  {Kind::put, false, value},
                                  {Kind::append, true, value},
                                  {Kind::add, false, value},
                                  {Kind::remove, true},
                                  {Kind::remove, false}}};
  CHECK(txn_result_json(result) ==
        R"({"succeeded":false,"compared":[true,false],"results":[)"
        R"({"status":200,"etag":"0000000000000001","value":"2","content_type":"text/plain"},)"
        R"({"status":404},{"status":201,"etag":"0000000000000001"},)"
        R"({"status":204,"etag":"0000000000000001"},)"
        R"({"status":200,"etag":"0000000000000001","value":"2"},{"status":204},{"status":404}]})"
        "\n");
}

}  // namespace
}  // namespace ouro::api::strong_requests_test
