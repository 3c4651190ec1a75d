// Neither a second attempt nor a renewal brings back what a write has removed (R23, R24).
#include "kv/model/types/document_history.hpp"

#include "tests/kv/types/typed_replica.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::kv::document_history_test {
namespace {

/// The two sides of a partition.
struct Sides {
  Sides() { a.keeps_history = b.keeps_history = true; }

  void pass(std::uint64_t seconds) {
    a.now = b.now = a.now + seconds * one_second;
    for (TypedReplica* const side : {&a, &b})
      drop_expired(side->object, cluster::Conflicts::siblings, a.now);
  }

  /// Gives both a document that expires in 10 s.
  void start_session() {
    REQUIRE(a.write_document(R"({"role":"admin","user":"ann"})", true, {"", 10, "old"}));
    synchronize(a, b);
    pass(1);
  }

  /// The document after the partition. Corrections must not change it, and must come to an end.
  std::string heal() {
    synchronize(a, b);
    std::string text = a.text();
    a.correct();
    b.correct();
    synchronize(a, b);
    CHECK_FALSE(a.correct());
    CHECK(a.text() == text);
    return text;
  }

  TypedReplica a{1}, b{2};
};

TEST_CASE("what replaces one attempt of a document's write replaces the other", "[history]") {
  Sides t;
  const bool is_put = GENERATE(false, true);
  const bool retry_is_last = GENERATE(false, true);
  const std::string written = R"({"admin":true,"home":{"city":"Faro"}})";
  REQUIRE(t.a.write_document(written, is_put, {"x"}));
  t.b.now += retry_is_last ? 5 * one_second : 0;
  REQUIRE(t.b.write_document(written, is_put, {"x"}));
  t.a.now += one_second;
  SECTION("nothing") { CHECK(t.heal() == written); }
  SECTION("a delete") {
    t.a.remove();
    CHECK(t.heal() == "absent");
    CHECK(std::ranges::all_of(t.b.object.live, &Sibling::removed));
  }
  SECTION("a PUT") {
    REQUIRE(t.a.put(R"({"name":"Bob"})"));
    REQUIRE(t.b.patch(R"({"other":1})"));
    CHECK(t.heal() == R"({"name":"Bob","other":1})");
  }
  SECTION("a patch on each side") {
    REQUIRE(t.a.patch(R"({"admin":false})"));
    REQUIRE(t.b.patch(R"({"home":null})"));
    CHECK(t.heal() == R"({"admin":false})");
  }
}

TEST_CASE("two requests that overwrote each other leave a value", "[history]") {
  Sides t;
  const bool x_is_put = GENERATE(false, true);
  const bool y_is_put = GENERATE(false, true);
  REQUIRE(t.a.write_document(R"({"f":"x"})", x_is_put, {"x"}));
  REQUIRE(t.b.write_document(R"({"f":"y"})", y_is_put, {"y"}));
  if (GENERATE(false, true)) {
    for (TypedReplica* const side : {&t.a, &t.b})
      REQUIRE(side->write_document(R"({"f":"between"})", x_is_put && y_is_put, {}));
  }
  REQUIRE(t.a.write_document(R"({"f":"y"})", y_is_put, {"y"}));
  REQUIRE(t.b.write_document(R"({"f":"x"})", x_is_put, {"x"}));
  CHECK(t.heal().starts_with(R"({"f":)"));
}

TEST_CASE("a field that every write sets survives a retry", "[history]") {
  Sides t;
  const auto set = [&t](TypedReplica& side, const std::string& value, bool is_put = false) {
    t.pass(1);
    REQUIRE(side.write_document(R"({"f":")" + value + R"("})", is_put, {value}));
  };
  SECTION("that replaces the winner of a conflict") {
    set(t.a, "x");
    set(t.a, "y");
    set(t.b, "w");
    t.a.pull(t.b);
    const bool renews = GENERATE(false, true);
    REQUIRE((renews ? t.a.renew("{}", 100) : t.a.patch(R"({"g":1})")));
    set(t.b, "x");
  }
  SECTION("that crosses another, with PUTs between them") {
    set(t.a, "x");
    set(t.b, "y");
    set(t.a, "p", true);
    set(t.a, "q");
    set(t.b, "r", true);
    set(t.a, "y");
    set(t.b, "x");
  }
  const std::string text = t.heal();
  CAPTURE(text);
  CHECK(text.starts_with(R"({"f":)"));
}

TEST_CASE("the loser of a conflict that a patch keeps ends with the winner", "[history]") {
  Sides t;
  REQUIRE(t.a.put(R"({"f":{"loser":1}})"));
  t.pass(1);
  REQUIRE(t.b.write_document(R"({"f":"winner"})", true, {"", 10}));
  synchronize(t.a, t.b);
  REQUIRE(t.a.patch("{}"));
  SECTION("which expires") {
    t.pass(20);
    CHECK(t.heal() == "absent");
  }
  SECTION("which is replaced") {
    REQUIRE(t.a.patch(R"({"f":{"new":1}})"));
    CHECK(t.heal() == R"({"f":{"new":1}})");
  }
  SECTION("which is replaced during a renewal") {
    REQUIRE(t.a.renew("{}", 100));
    REQUIRE(t.b.patch(R"({"f":{"new":1}})"));
    CHECK(t.heal() == R"({"f":{"new":1}})");
  }
}

TEST_CASE("the copy of an heir keeps the metadata and undoes no delete", "[history]") {
  Sides t;
  for (TypedReplica* const side : {&t.a, &t.b})
    REQUIRE(side->write_document(R"({"f":"x"})", true, {"x", 0, "old"}));
  REQUIRE(t.a.write_document(R"({"f":"y"})", true, {"y", 0, "new"}));
  t.b.pull(t.a);
  REQUIRE(t.b.correct());
  CHECK(document_meta(t.b.object.live, t.b.now) == "new");
  t.a.remove();
  CHECK(t.heal() == "absent");
}

TEST_CASE("the copy of an heir does not outlast a concurrent renewal", "[history]") {
  Sides t;
  const bool is_put = GENERATE(false, true);
  for (TypedReplica* const side : {&t.a, &t.b})
    REQUIRE(side->write_document(R"({"f":"x"})", is_put, {"x"}));
  REQUIRE(t.a.write_document(R"({"f":"y","g":1})", is_put, {"y"}));
  t.b.pull(t.a);
  REQUIRE(t.b.correct());
  t.a.now += one_second;
  REQUIRE(t.a.renew("{}", 10));
  if (GENERATE(false, true)) CHECK(t.heal() == R"({"f":"y","g":1})");
  SECTION("that is the last") {
    t.pass(20);
    // The root of a patch's second attempt stays, like that of any concurrent patch.
    CHECK(t.heal() == (is_put ? "absent" : "{}"));
  }
  SECTION("which limits no later one") {
    REQUIRE(t.a.renew("{}", 100));
    t.pass(20);
    CHECK(t.heal() == R"({"f":"y","g":1})");
  }
}

TEST_CASE("a renewal undoes no concurrent write", "[history]") {
  Sides t;
  t.start_session();
  std::string expected, meta;
  SECTION("a delete") {
    t.a.remove();
    expected = "{}";
  }
  SECTION("a PUT") {
    REQUIRE(t.a.write_document(R"({"user":"bob"})", true, {"", 0, "new"}));
    expected = R"({"user":"bob"})";
    meta = "new";
  }
  SECTION("a patch that removes a field") {
    REQUIRE(t.a.patch(R"({"role":null})"));
    expected = R"({"user":"ann"})";
    meta = "old";
  }
  SECTION("a patch that sets fields, which are renewed too") {
    REQUIRE(t.a.patch(R"({"role":"viewer","seen":1})"));
    expected = R"({"role":"viewer","seen":1,"user":"ann"})";
    meta = "old";
  }
  t.pass(1);
  REQUIRE(t.b.renew("{}", 50));
  REQUIRE(t.b.renew("{}", 100));
  CHECK(t.heal() == expected);
  t.pass(60);
  CHECK(t.heal() == expected);
  CHECK(document_meta(t.a.object.live, t.a.now) == meta);
}

TEST_CASE("a renewal survives a replica that stays away past the old expiry", "[history]") {
  Sides t;
  t.start_session();
  REQUIRE(t.b.renew("{}", 100));
  SECTION("which then patches the key") {
    t.pass(20);
    REQUIRE(t.a.patch(R"({"seen":1})"));
    CHECK(t.heal() == R"({"role":"admin","seen":1,"user":"ann"})");
  }
  SECTION("except for a field that it had changed") {
    REQUIRE(t.a.patch(R"({"role":{"now":"viewer"}})"));
    t.pass(20);
    CHECK(t.heal() == R"({"user":"ann"})");
  }
  SECTION("unless it then deletes the key") {
    t.pass(20);
    t.a.remove();
    CHECK(t.heal() == "{}");
  }
}

TEST_CASE("a history has each path once, is bounded, and ends at the sync barrier", "[history]") {
  Sides t;
  const auto removals = [&t] { return history_of(*document_root(t.a.object.live, 0)).removals; };
  for (int i = 0; i < 20; ++i) REQUIRE(t.a.patch(R"({"f":1})"));
  CHECK(removals().size() == 1);
  for (int round = 0; round < 10; ++round) {
    std::string patch;
    for (int i = 0; i < 1000; ++i) patch += ",\"" + std::to_string(1000 * round + i) + "\":null";
    REQUIRE(t.a.patch("{" + patch.substr(1) + "}"));
  }
  CHECK(removals().size() == history_size_max / 8000);
  t.pass(10);
  t.a.synced = t.a.now;
  REQUIRE(t.a.patch("{}"));
  CHECK(removals().empty());
}

TEST_CASE("a long history drops only the oldest removals that are stable", "[history]") {
  Sides t;
  const auto root = [&t] { return *document_root(t.a.object.live, 0); };
  DotSet first_half;
  for (int i = 0; i < 400; ++i) {
    if (i == 200) first_half = t.a.seen;
    REQUIRE(t.a.patch("{\"" + std::to_string(i) + "\":null}"));
  }
  const auto removals_left = [&](const DotSet& stable) {
    t.a.stable.dots = stable;
    REQUIRE(t.a.patch("{}"));
    return history_of(root()).removals.size();
  };
  CHECK(removals_left(t.a.seen.difference(first_half)) == 400);
  CHECK(removals_left(first_half) == 200);
  CHECK(has_long_history(root(), history_size_kept));
  CHECK(removals_left(t.a.seen) > 50);
  CHECK_FALSE(has_long_history(root(), history_size_kept));
}

TEST_CASE("stable removals stay while a fallback node may apply a retry", "[history]") {
  Sides t;
  const bool is_opaque = GENERATE(false, true);
  const std::uint64_t sessions = GENERATE(1U, 100U);  // 100 evict the first request's record
  const TypedReplica::Options first{.key = "x",
                                    .tag = is_opaque ? SessionTag() : SessionTag{1, t.a.now}};
  REQUIRE(t.a.patch(R"({"f":1,"g":null})", first));
  for (std::uint64_t i = 0; i < 100; ++i) {
    t.pass(1);
    t.a.stable = {t.a.seen, 0};
    const std::string name = i == 0 ? "f" : std::to_string(i);
    REQUIRE(
        t.a.patch("{\"" + name + "\":null}", {.key = name, .tag = {2 + i % sessions, t.a.now}}));
  }
  CHECK_FALSE(has_long_history(*document_root(t.a.object.live, 0), 0));
  REQUIRE(t.b.patch(R"({"f":1,"g":null})", first));
  CHECK(t.heal() == "{}");
}

TEST_CASE("the next request of a session releases stable removals", "[history]") {
  Sides t;
  for (int i = 0; i < 100; ++i) {
    t.pass(1);
    t.a.stable = {t.a.seen, 0};
    const std::string name = std::to_string(i);
    REQUIRE(t.a.patch("{\"" + name + "\":null}", {.key = name, .tag = {1, t.a.now}}));
  }
  CHECK(history_of(*document_root(t.a.object.live, 0)).removals.size() <= 3);
}

TEST_CASE("the removal of an heir stays although the heir's write is stable", "[history]") {
  Sides t;
  for (TypedReplica* const side : {&t.a, &t.b}) REQUIRE(side->patch(R"({"f":"x"})", {"x"}));
  REQUIRE(t.a.patch(R"({"f":"y"})", {"y"}));
  t.pass(1);
  synchronize(t.a, t.b);
  t.a.stable = {t.a.seen, 0, 0};
  REQUIRE(t.a.patch("{}"));
  CHECK(history_of(*document_root(t.a.object.live, 0)).removals.size() == 1);
}

TEST_CASE("a record with a history has version 6, and a malformed one is corruption") {
  Sides t;
  REQUIRE(t.a.patch(R"({"x":1})", {"x"}));
  REQUIRE(t.a.patch(R"({"y":1})"));
  t.b.pull(t.a);
  CHECK(t.a.record().front() == 6);
  CHECK(t.b.record() == t.a.record());
  t.a.object.live.back().history = SharedBytes(std::string("\1"));
  CHECK(decode_record(SharedBytes(t.a.record())).error().code == ErrorCode::corruption);
}

}  // namespace
}  // namespace ouro::kv::document_history_test
