// Documents, counters and sets in the C++ client.
#include "client/sdk/sets.hpp"
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <ouro/client.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::sdk::sdk_type_cases {

using namespace std::chrono_literals;
using namespace sdk_fixture;

using Texts = std::vector<std::string>;

constexpr std::int64_t sum_max = std::numeric_limits<std::int64_t>::max();

/// The watched bucket that is named after its type.
Bucket typed(const std::string& type) {
  ClientOptions options = direct_options();
  options.token = setting("ADMIN_TOKEN");
  Client::open(options).value().create_bucket(type, {{"type", type}, {"watch", true}}).value();
  return direct(type);
}

std::string text_at(const Bucket& bucket, const std::string& key) {
  const Entry entry = bucket.get(key).value();
  return entry.exists() ? entry.values.front().data : "absent";
}

Texts numbers(int count) {
  Texts texts;
  texts.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) texts.push_back(std::to_string(i));
  return texts;
}

Texts listed(Members members) {
  Texts texts;
  for (const Outcome<std::string>& member : members) texts.push_back(member.value());
  return texts;
}

TEST_CASE("member bodies have each member once, escaped, and the longest first") {
  CHECK(member_bodies("add", {"b", "a", "\"c", "b", ""}).value() ==
        Texts{R"({"add":["\"c","a","b",""]})"});
  CHECK(member_bodies("add", {}).value().empty());
  CHECK(verdict(member_bodies("add", {"a", "\xff"})) == "not applied: invalid_argument");
}

TEST_CASE("a member body has at most 1000 members and one mebibyte") {
  CHECK(member_bodies("remove", numbers(1000)).value().size() == 1);
  CHECK(member_bodies("remove", numbers(1001)).value().back() == R"({"remove":["9"]})");
  Texts escaped = numbers(50);
  for (std::string& member : escaped) member.append(4000, '\1');
  const Texts bodies = member_bodies("add", escaped).value();
  REQUIRE(bodies.size() == 2);
  CHECK(bodies[0].size() <= 1U << 20);
}

TEST_CASE("a document is put, patched and removed without a context") {
  const Bucket documents = typed("document");
  CHECK(documents.put("ann", R"({"a":1,"b":{"c":2}})").value().context.empty());
  const Written written =
      documents.patch("ann", R"({"a":null,"b":{"d":0.10000000000000000000010}})").value();
  const Entry entry = documents.get("ann").value();
  CHECK(entry.values.at(0).data == R"({"b":{"c":2,"d":0.10000000000000000000010}})");
  CHECK(entry.values.at(0).etag == written.etag);
  CHECK(entry.context.empty());
  documents.remove("ann").value();
  CHECK(text_at(documents, "ann") == "absent");
}

TEST_CASE("a counter takes quorum options and a TTL, and starts again after a remove") {
  const Bucket counters = typed("counter");
  CHECK(counters.add("hits", 5, {.ttl = 1h, .consistency = "all"}).value() == 5);
  CHECK(counters.add("hits", -7).value() == -2);
  CHECK(counters.get("hits").value().values.at(0).expires.has_value());
  counters.remove("hits").value();
  CHECK(counters.add("hits", 1).value() == 1);
}

TEST_CASE("a sum beyond 64 bits is clamped, and is no failure") {
  const Bucket counters = proxied("counter");
  script("huge_sum");
  CHECK(counters.add("huge", 1).value() == sum_max);
}

TEST_CASE("a set takes more members than one request, and is listed in pages") {
  const Bucket sets = typed("set");
  Texts members = numbers(1100);
  members.insert(members.end(), {"", "a&b=c +%"});
  std::ranges::sort(members);
  sets.add_members("big", members).value();
  CHECK(listed(sets.members("big", {.page_size = 400})) == members);
  CHECK(sets.has_member("big", "a&b=c +%").value());
  members.back() = "absent";
  sets.remove_members("big", members).value();
  CHECK(!sets.has_member("big", "").value());
  CHECK(listed(sets.members("big")) == Texts{"a&b=c +%"});
  sets.remove("big").value();
  CHECK(listed(sets.members("big")).empty());
}

TEST_CASE("a failure after the first request of members is unknown, and its key settles it") {
  typed("set");
  const Bucket sets = proxied("set");
  script("forbid");
  CHECK(verdict(sets.add_members("split", numbers(1001))) == "not applied: forbidden");
  script("pass forbid");
  const Outcome<void> partial = sets.add_members("split", numbers(1001));
  REQUIRE(verdict(partial) == "outcome unknown: forbidden");
  CHECK(seen() == "2 1 1");
  sets.add_members("split", numbers(1001), {.idempotency_key = partial.error().idempotency_key})
      .value();
  CHECK(listed(sets.members("split")).size() == 1001);
}

TEST_CASE("a wrong operation or input on a typed bucket is not applied") {
  const Bucket documents = typed("document"), counters = typed("counter"), sets = typed("set");
  counters.add("full", sum_max).value();
  CHECK(verdict(counters.add("full", 1)) == "not applied: overflow");
  CHECK(verdict(documents.patch("bad", "[1]")) == "not applied: bad_body");
  CHECK(verdict(counters.put("bad", "1")) == "not applied: wrong_type");
  CHECK(verdict(documents.add_members("bad", {"a"})) == "not applied: wrong_type");
  CHECK(verdict(direct("eventual").has_member("bad", "a")) == "not applied: wrong_type");
  CHECK(verdict(documents.members("bad").next()) == "not applied: wrong_type");
  for (const Bucket& bucket : {documents, counters, sets}) {
    bool called = false;
    const auto change = [&called](const Entry&) {
      called = true;
      return Change("{}");
    };
    CHECK(verdict(bucket.update("bad", change)) == "not applied: wrong_type");
    CHECK(!called);
    CHECK(text_at(bucket, "bad") == "absent");
  }
}

TEST_CASE("batches patch and add, and scans list each type") {
  const Bucket documents = typed("document"), counters = typed("counter"), sets = typed("set");
  const auto scanned = [](const Bucket& bucket) {
    std::string text;
    for (const Outcome<Item>& item : bucket.scan({.prefix = "batch/", .values = true}))
      text += item.value().key + "=" + item.value().value.data;
    return text;
  };
  documents.batch({Operation::patch("batch/k", R"({"a":1})")}).at(0).value();
  sets.batch({Operation::patch("batch/k", R"({"add":["a","b"]})")}).at(0).value();
  const auto sums = counters.batch({Operation::add("batch/k", 2), Operation::add("batch/k", 3)});
  CHECK(sums.at(1).value().values.at(0).data == "5");
  CHECK(scanned(documents) == R"(batch/k={"a":1})");
  CHECK(scanned(counters) == "batch/k=5");
  CHECK(scanned(sets) == "batch/k=");
}

TEST_CASE("only the event of a set names a member") {
  const Bucket sets = typed("set"), documents = typed("document");
  Watch of_set = sets.watch({.prefix = "watched"}).value();
  Watch of_document = documents.watch({.prefix = "watched"}).value();
  sets.add_members("watched", {"a"}).value();
  documents.patch("watched", "{}").value();
  const Event event = of_set.next(60s).value().value();
  CHECK(event.key == "watched");
  CHECK(event.member.value_or("none") == "a");
  CHECK(!of_document.next(60s).value().value().member.has_value());
}

TEST_CASE("an increment survives the loss of its node, and counts once") {
  typed("counter");
  bool killed = false;
  ClientOptions options = direct_options();
  options.nodes = "http://127.0.0.1:" + setting("PROXY_PORT");
  options.timeout = 90s;
  options.routing = false;
  // The warning comes between the attempt that the node applied and its retry.
  options.log = [&killed](LogLevel level, std::string_view) {
    if (level == LogLevel::warning && !std::exchange(killed, true))
      raw("POST", "/control/kill_proxied");
  };
  const Bucket counters = Client::open(options).value().bucket("counter");
  script("pass drop", "POST /v1/kv");
  counters.add("survivor", 1).value();
  const Outcome<std::int64_t> sum = counters.add("survivor", 10);
  REQUIRE(killed);
  raw("POST", "/control/restart_proxied");
  CHECK(sum.value() == 11);
  CHECK(std::stoi(text_at(counters, "survivor")) == 11);
}

TEST_CASE("a patch renews a document, alone or in a batch") {
  for (const Bucket& bucket : {typed("document"), direct("strong")}) {
    const auto expires = [&bucket] { return bucket.get("renewed").value().values.at(0).expires; };
    bucket.put("renewed", R"({"a":1})").value();
    bucket.patch("renewed", R"({"b":2})", {.ttl = 1h, .renew = true}).value();
    CHECK(expires().has_value());
    bucket.batch({Operation::patch("renewed", "{}", {.ttl = 0s, .renew = true})}).at(0).value();
    CHECK(!expires().has_value());
    CHECK(text_at(bucket, "renewed") == R"({"a":1,"b":2})");
  }
}

TEST_CASE("a transaction compares and changes fields, and a strong bucket scans in reverse") {
  const Bucket bucket = direct("strong");
  bucket.patch("fields/fig", R"({"state":"listed","sale":true})").value();
  CHECK(bucket.add_to_field("fields/fig", "stock.a&b", 1).value() == 1);
  const Transaction sale{.compare = {Compare::field_value("fields/fig", "state", "==", "listed"),
                                     Compare::field_value("fields/fig", "sale", "==", true),
                                     Compare::field_number("fields/fig", "stock.a&b", ">", 0),
                                     Compare::field_exists("fields/order", "figs", false)},
                         .then = {Operation::add_to_field("fields/fig", "stock.a&b", -1),
                                  Operation::patch("fields/order", R"({"figs":1})")}};
  CHECK(bucket.transact(sale).value().results.at(0).values.at(0).data == "0");
  CHECK(bucket.transact(sale).value().compared == std::vector{true, true, false, false});
  CHECK(bucket.add_decimal("price", "0.1", "net").value() == "0.1");
  const Transaction raise{.compare = {Compare::decimal("price", "<", "0.11", "net")},
                          .then = {Operation::add_decimal("price", "0.2", "net")}};
  CHECK(bucket.transact(raise).value().succeeded);
  CHECK(bucket.add_decimal("price", "1e+1", "net").value() == "10.3");
  CHECK(verdict(bucket.add_to_field("fields/fig", "", 1)) == "not applied: bad_parameter");
  Texts keys;
  for (const Outcome<Item>& item : bucket.scan({.prefix = "fields/", .reverse = true}))
    keys.push_back(item.value().key);
  CHECK(keys == Texts{"fields/order", "fields/fig"});
}

}  // namespace ouro::sdk::sdk_type_cases
