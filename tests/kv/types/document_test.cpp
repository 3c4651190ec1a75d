#include "kv/model/types/document.hpp"

#include "base/random.hpp"
#include "json/json_value.hpp"
#include "tests/kv/types/typed_replica.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <array>
#include <string>
#include <vector>

namespace ouro::kv::document_test {
namespace {

using Json = nlohmann::json;

std::string patched(const std::string& document, const std::string& patch) {
  TypedReplica replica(1);
  REQUIRE(replica.put(document));
  REQUIRE(replica.patch(patch));
  return replica.text();
}

std::optional<FailureCode> refusal(const std::string& json) {
  const Outcome<DocumentPatch> patch = parse_document_patch(json, false, {});
  return patch ? std::nullopt : std::optional(patch.error().code);
}

std::string fields(const std::string& prefix, std::size_t count, const std::string& value = "1") {
  std::string json;
  for (std::size_t i = 0; i < count; ++i)
    json.append(",\"").append(prefix).append(std::to_string(i)).append("\":").append(value);
  return "{" + json.substr(1) + "}";
}

std::string nested(std::size_t depth) {
  std::string json;
  for (std::size_t i = 0; i < depth; ++i) json += R"({"a":)";
  return json + "1" + std::string(depth, '}');
}

// NOLINTNEXTLINE(misc-no-recursion): three levels deep.
Json any_value(Random& random, int depth) {
  const std::array<Json, 8> leaves = {nullptr,
                                      nullptr,
                                      1,
                                      "x",
                                      false,
                                      Json::array(),
                                      Json::parse("[null]"),
                                      Json::parse(R"([{"a":null}])")};
  if (depth > 0 && (depth == 3 || random.one_in(2))) return leaves.at(random.below(leaves.size()));
  Json object = Json::object();
  for (const std::string& name : {std::string(), std::string("a"), std::string("a\0", 2),
                                  std::string("a\1"), std::string("\"é")})
    if (random.one_in(3)) object[name] = any_value(random, depth + 1);
  return object;
}

TEST_CASE("a patch follows each rule of RFC 7396") {
  // A member that is not an object is added, or replaces whatever is there.
  CHECK(patched(R"({"x":1})", R"({"y":2})") == R"({"x":1,"y":2})");
  CHECK(patched(R"({"x":{"y":{"z":1}}})", R"({"x":true})") == R"({"x":true})");
  // Null removes a member with all below it, and removing an absent one is no error.
  CHECK(patched(R"({"x":{"y":1},"z":2})", R"({"x":null,"w":null})") == R"({"z":2})");
  CHECK(patched(R"({"x":{"y":1}})", R"({"x":{"y":null}})") == R"({"x":{}})");
  // An object is merged into an object, and otherwise starts from an empty one.
  CHECK(patched(R"({"x":{"y":1}})", R"({"x":{"z":2}})") == R"({"x":{"y":1,"z":2}})");
  CHECK(patched(R"({"x":{"y":1}})", R"({"x":{}})") == R"({"x":{"y":1}})");
  CHECK(patched(R"({"x":[1]})", R"({"x":{"y":null,"z":{"w":null}}})") == R"({"x":{"z":{}}})");
  // Arrays are replaced whole, and keep their nulls. So does a document that was put.
  CHECK(patched(R"({"x":[{"y":1},2]})", R"({"x":[{"z":null}]})") == R"({"x":[{"z":null}]})");
  CHECK(patched(R"({"x":null})", "{}") == R"({"x":null})");
}

TEST_CASE("patches agree with nlohmann::json::merge_patch, also after concurrent ones") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    std::array replicas{TypedReplica(1), TypedReplica(2), TypedReplica(3)};
    for (int step = 0; step < 16; ++step) {
      TypedReplica& replica = replicas.at(random.below(3));
      replica.now += random.below(100);
      if (random.one_in(2)) replica.pull(replicas.at(random.below(3)));
      const Json body = any_value(random, 0);
      const bool puts = random.one_in(6);
      Json expected = replica.text() == "absent" ? Json() : Json::parse(replica.text());
      expected.merge_patch(body);
      REQUIRE(replica.write_document(body.dump(random.one_in(2) ? 1 : -1), puts, {}));
      REQUIRE(replica.text() == (puts ? body : expected).dump());
    }
    synchronize(replicas[0], replicas[1]);
    synchronize(replicas[1], replicas[2]);
    synchronize(replicas[2], replicas[0]);
  }
}

TEST_CASE("the parser accepts what nlohmann::json accepts, in damaged documents too") {
  const std::string sample =
      R"( {"b":[1,-0.5e+3,{"d":"\u00e9\ud83d\ude00\n"}],"cc":{"éééé":null}} )";
  const std::string alphabet = "{}[]\",:\\u0e1-+.dn \t\x01\xc3";
  std::size_t valid = 0;
  for (std::uint64_t seed = 1; seed <= 5000; ++seed) {
    SeededRandom random(seed);
    std::string text = sample;
    text.replace(random.below(text.size()), random.below(2), random.below(2),
                 alphabet[random.below(alphabet.size())]);
    CAPTURE(seed, text);
    const Result<JsonValue> value = parse_json_value(text);
    REQUIRE(value.has_value() == Json::accept(text));
    if (!value) continue;
    ++valid;
    std::string written;
    append_json(written, *value);
    REQUIRE(Json::parse(written) == Json::parse(text));
  }
  CHECK((valid > 1000 && valid < 4000));
}

TEST_CASE("the parser and nlohmann::json agree on every byte at every offset") {
  const std::string valid = R"({"ab":"a string of several words, é","cd":[1,"\n"],"ef":"end"})";
  for (std::size_t at = 0; at < valid.size(); ++at)
    for (int byte = 0; byte < 256; ++byte) {
      std::string text = valid;
      text[at] = static_cast<char>(byte);
      CAPTURE(at, byte);
      REQUIRE(parse_json_value(text).has_value() == Json::accept(text));
    }
}

TEST_CASE("numbers keep their text, and names are sorted by their bytes") {
  const std::string huge(400, '9');
  CHECK(
      patched("{}", R"({ "é":1e999, "b":-0, "a":[ 1.10, {"z":)" + huge + R"(, "\u0079":2} ] })") ==
      R"({"a":[1.10,{"y":2,"z":)" + huge + R"(}],"b":-0,"é":1e999})");
}

TEST_CASE("a body that is not an object with distinct names is rejected") {
  for (const char* const body :
       {"", "null", "[]", "1", R"("a")", "{", "{} {}", R"({"a":1,"\u0061":2})",
        R"({"a":[{"b":1,"b":1}]})", R"({"a":01})", R"({"a":"\ud800"})", "{\"a\":\"\xff\"}"}) {
    CAPTURE(body);
    CHECK(refusal(body) == FailureCode::bad_body);
  }
  CHECK(refusal(R"({"a":)" + std::string(100'000, '[')) == FailureCode::bad_body);
}

TEST_CASE("a request may reach each limit but not exceed it") {
  CHECK(!refusal(nested(16)));
  CHECK(refusal(nested(17)) == FailureCode::too_large);
  CHECK(!refusal(fields("f", 1023)));
  CHECK(refusal(fields("f", 1024)) == FailureCode::too_large);
  CHECK(!refusal(fields("f", 4096, "null")));
  CHECK(refusal(fields("f", 4097, "null")) == FailureCode::too_large);
  const auto of_size = [](std::size_t size) {
    return R"({"a":")" + std::string(size - 8, 'x') + "\"}";
  };
  CHECK(!refusal(of_size(document_size_max)));
  CHECK(refusal(of_size(document_size_max + 1)) == FailureCode::too_large);
  // A small body whose long name would be stored with each field.
  CHECK(refusal("{\"" + std::string(2000, 'n') + "\":" + fields("f", 600) + "}") ==
        FailureCode::too_large);
}

TEST_CASE("a document that a merge took beyond a limit can be changed but not enlarged") {
  const std::vector<std::pair<std::size_t, std::string>> shapes = {
      {1000, "1"}, {400, '"' + std::string(2000, 'x') + '"'}};
  for (const auto& [count, field] : shapes) {
    TypedReplica a(1);
    TypedReplica b(2);
    REQUIRE(a.put(fields("a", count, field)));
    CHECK(!a.patch(fields("b", count, field)));
    REQUIRE(b.put(fields("b", count, field)));
    synchronize(a, b);
    CHECK(a.patch(R"({"a0":2})"));
    CHECK(!a.patch(R"({"new":2})"));
    CHECK(a.patch(R"({"b0":null})"));
  }
}

TEST_CASE("concurrent patches keep different fields, and the later one wins a conflict") {
  TypedReplica a(1);
  TypedReplica b(2);
  REQUIRE(a.put(R"({"name":"x","address":{"city":"A"}})"));
  synchronize(a, b);
  REQUIRE(b.patch(R"({"name":"early","address":{"zip":1},"tags":{"t":1}})"));
  a.now += one_second;
  REQUIRE(a.patch(R"({"name":"late","address":{"city":null},"tags":7})"));
  synchronize(a, b);
  CHECK(b.text() == R"({"address":{"zip":1},"name":"late","tags":7})");
  // What lost does not return when the winner is removed.
  REQUIRE(b.patch(R"({"tags":{}})"));
  CHECK(b.text() == R"({"address":{"zip":1},"name":"late","tags":{}})");
}

TEST_CASE("a patch inherits the expiry, the metadata and the idempotency records") {
  TypedReplica a(1);
  REQUIRE(a.write_document(R"({"x":1})", true, {"first", 10, "meta"}));
  const WallTime expires = a.now + 10 * one_second;
  REQUIRE(a.patch(R"({"x":2})", {"second", 1000}));
  REQUIRE(a.patch(R"({"x":3})"));
  REQUIRE(a.patch(R"({"x":2})", {"second"}));
  CHECK(a.patch(R"({"x":9})", {"second"}).error().code == ErrorCode::denied);
  CHECK(a.text() == R"({"x":3})");
  const FoundValue value = rendered(a.object.live, a.now).value_or(FoundValue());
  CHECK((value.expires == expires && value.meta == "meta"));
  a.now = expires;
  CHECK(a.text() == "absent");
  REQUIRE(a.patch(R"({"y":1})"));
  CHECK(a.text() == R"({"y":1})");
  CHECK(earliest_expiry(a.object.live, a.now) == WallTime{0});
}

TEST_CASE("a typed record has version 4, and malformed entries are corruption") {
  TypedReplica a(1);
  REQUIRE(a.put(R"({"x":1})"));
  CHECK(a.record().front() == 4);
  for (const EntryKind kind : {EntryKind::field, EntryKind::share}) {
    a.object.live.back().kind = kind;
    a.object.live.back().value = SharedBytes(std::string("\5x"));
    CHECK(decode_record(SharedBytes(a.record())).error().code == ErrorCode::corruption);
  }
}

}  // namespace
}  // namespace ouro::kv::document_test
