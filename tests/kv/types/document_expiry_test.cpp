// The expiry of a document's fields: inheritance, renewal and backups.
#include "kv/model/types/document.hpp"
#include "tests/kv/types/typed_replica.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::kv::document_expiry_test {
namespace {

void pass_time(std::uint64_t seconds, TypedReplica& a, TypedReplica& b) {
  a.now = b.now = a.now + seconds * one_second;
}

/// Gives both replicas a document that expires in 10 s.
void start_trial(TypedReplica& a, TypedReplica& b) {
  REQUIRE(a.write_document(R"({"name":"Ann","plan":{"kind":"trial"}})", true, {"", 10}));
  synchronize(a, b);
  pass_time(1, a, b);
}

/// Each part's remaining seconds, or 0 if it is permanent, and its text.
std::string parts_text(const TypedReplica& replica) {
  std::string text;
  for (const DocumentPart& part : document_parts(replica.object.live, replica.now))
    text += std::to_string(part.expires == 0 ? 0 : (part.expires - replica.now) / one_second) +
            part.text;
  return text;
}

TEST_CASE("the expiry of a concurrent patch does not spread to a permanent document") {
  TypedReplica a(1), b(2);
  start_trial(a, b);
  REQUIRE(a.put(R"({"name":"Ann","plan":"paid"})"));
  pass_time(1, a, b);
  REQUIRE(b.patch(R"({"seen":1})"));
  synchronize(a, b);
  CHECK(rendered(b.object.live, b.now).value().expires == 0);
  REQUIRE(b.patch(R"({"name":"Anna"})"));
  REQUIRE(b.patch(R"({"city":"Faro"})"));
  pass_time(10, a, b);
  CHECK(b.text() == R"({"city":"Faro","name":"Anna","plan":"paid"})");
}

TEST_CASE("a new field takes the TTL of the latest PUT, although a later patch was permanent") {
  TypedReplica a(1), b(2);
  REQUIRE(a.put(R"({"x":1})"));
  synchronize(a, b);
  pass_time(1, a, b);
  REQUIRE(a.write_document(R"({"x":2})", true, {"", 10}));
  pass_time(1, a, b);
  REQUIRE(b.patch(R"({"y":1})"));
  synchronize(a, b);
  REQUIRE(b.patch(R"({"z":1})"));
  CHECK(parts_text(b) == R"(9{"x":2,"z":1}0{"y":1})");
}

TEST_CASE("a renewal applies its TTL to all fields, and brings back none that has expired") {
  TypedReplica a(1), b(2);
  start_trial(a, b);
  REQUIRE(a.renew(R"({"name":null,"empty":{}})", 100));
  REQUIRE(a.patch(R"({"later":1})", {"", 5}));
  CHECK(parts_text(a) == R"(100{"empty":{},"later":1,"plan":{"kind":"trial"}})");
  REQUIRE(a.renew("{}", 2));
  pass_time(2, a, b);
  REQUIRE(a.renew(R"({"new":1})", 0));
  CHECK(parts_text(a) == R"(0{"new":1})");
}

TEST_CASE("a renewal does not overwrite an earlier concurrent patch") {
  TypedReplica a(1), b(2);
  start_trial(a, b);
  REQUIRE(b.patch(R"({"name":"Anna"})"));
  pass_time(1, a, b);
  REQUIRE(a.renew("{}", 100));
  synchronize(a, b);
  CHECK(a.text() == R"({"name":"Anna","plan":{"kind":"trial"}})");
}

TEST_CASE("concurrent renewals keep the longer expiry, and do not multiply entries") {
  TypedReplica a(1), b(2);
  start_trial(a, b);
  const std::size_t entries = a.object.live.size();
  for (int round = 0; round < 5; ++round) {
    REQUIRE(b.renew("{}", 20));
    pass_time(1, a, b);
    REQUIRE(a.renew("{}", 100));
    synchronize(a, b);
    CHECK(a.object.live.size() == 2 * entries);
  }
  REQUIRE(a.patch("{}"));
  pass_time(50, a, b);
  CHECK(a.text() == R"({"name":"Ann","plan":{"kind":"trial"}})");
}

TEST_CASE("concurrent patches keep the same one of two copies that last equally long") {
  TypedReplica a(1), b(2), c(3);
  REQUIRE(a.put(R"({"name":"Ann"})"));
  b.pull(a);
  c.pull(a);
  REQUIRE(a.renew("{}", 0));
  REQUIRE(b.renew("{}", 0));
  REQUIRE(c.renew("{}", 100));
  a.pull(b);
  c.pull(a);
  REQUIRE(a.patch(R"({"x":1})"));
  REQUIRE(c.patch(R"({"y":2})"));
  synchronize(a, c);
  CHECK(a.text() == R"({"name":"Ann","x":1,"y":2})");
}

TEST_CASE("more concurrent renewals than a record holds lose no field") {
  TypedReplica first(1);
  for (int half = 0; half < 2; ++half) {
    std::string patch;
    for (int field = 0; field < 500; ++field)
      patch += ",\"f" + std::to_string(500 * half + field) + "\":1";
    REQUIRE(first.patch("{" + patch.substr(1) + "}"));
  }
  TypedReplica merged = first;
  for (std::uint32_t node = 2; node < 12; ++node) {
    TypedReplica other(node);
    other.pull(first);
    REQUIRE(other.renew("{}", 100));
    merged.pull(other);
  }
  CHECK(merged.object.live.size() <= sibling_count_max);
  CHECK(merged.text() == first.text());
}

TEST_CASE("the parts of a document restore each field with its expiry") {
  TypedReplica a(1), b(2), restored(3);
  start_trial(a, b);
  REQUIRE(a.put(R"({"name":"Ann","plan":{"kind":"paid"}})"));
  REQUIRE(b.patch(R"({"plan":{"coupon":[null]},"tags":{}})"));
  synchronize(a, b);
  const std::string saved = parts_text(a);
  CHECK(saved == R"(0{"name":"Ann","plan":{"kind":"paid"}}9{"plan":{"coupon":[null]},"tags":{}})");
  restored.now = a.now;
  const auto patch = parse_document_parts(document_parts(a.object.live, a.now), {});
  REQUIRE((patch && restored.write({*patch, false}, "", {})));
  CHECK(parts_text(restored) == saved);
  pass_time(9, a, restored);
  CHECK(restored.text() == R"({"name":"Ann","plan":{"kind":"paid"}})");
}

TEST_CASE("parts that have the same field, or too many, are rejected") {
  const auto failure = [](const char* first, const char* second) {
    const std::vector<DocumentPart> parts{{0, first}, {1, second}};
    return parse_document_parts(parts, {.entries = 4}).error().code;
  };
  CHECK(failure(R"({"a":1})", R"({"a":2})") == FailureCode::bad_body);
  CHECK(failure(R"({"a":1})", R"({"a":{"b":2}})") == FailureCode::bad_body);
  CHECK(failure(R"({"a":{}})", R"({"a":2})") == FailureCode::bad_body);
  CHECK(failure("{}", "[]") == FailureCode::bad_body);
  CHECK(failure(R"({"a":1,"b":1})", R"({"c":1,"d":1})") == FailureCode::too_large);
}

}  // namespace
}  // namespace ouro::kv::document_expiry_test
