#include "base/random.hpp"
#include "kv/model/index/case_folding.hpp"
#include "kv/model/index/query.hpp"
#include "kv/model/index/query_plan.hpp"
#include "tests/indexes/listed_rows.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::kv::plan_test {
namespace {

using Texts = std::vector<std::string>;

IndexSchema index_on(Texts paths, std::uint8_t version = 2, std::uint8_t ignore_case = 0) {
  return {{"i", std::move(paths), "", 1, 0, version, ignore_case}, 1};
}

Filter where(const std::string& conditions) {
  const Outcome<QueryBody> query = parse_query(R"({"where":)" + conditions + "}");
  REQUIRE(query.has_value());
  return query->where;
}

bool matches(const IndexSchema& index, const std::string& conditions, std::string_view json) {
  JsonTree document;
  REQUIRE(document.parse(json));
  return QueryPlan(where(conditions), index, false).listed_tuple(document).has_value();
}

// NOLINTBEGIN(misc-no-recursion): `depth` falls.
/// Irregular documents and conditions over a few names.
struct Generator {
  SeededRandom random{1};

  std::string one_of(const Texts& texts) { return texts[random.below(texts.size())]; }
  std::string scalar() {
    const std::string cut(300, 'x');
    return one_of(
        {"null", "1", "2", "3", R"("x")", R"("X")", '"' + cut + "a\"", '"' + cut + "b\""});
  }
  std::string object(int depth) {
    std::string json = R"({"z":0)";
    for (const char* const name : {"a", "b", "0"})
      if (random.below(5) < (*name == '0' ? 1U : 4U))
        json.append(",\"").append(name).append("\":").append(value(depth - 1));
    return json + "}";
  }
  std::string value(int depth) {
    if (depth == 0 || random.one_in(4)) return scalar();
    if (random.one_in(2)) return object(depth);
    std::string json = "[";
    for (std::uint64_t left = random.below(4); left > 0; --left)
      json.append(value(depth - 1)).append(left > 1 ? "," : "");
    return json + "]";
  }
  std::string path() {
    return one_of({"a", "b", "a.a", "a.b", "a.a.a", "a.a.b", "a.0", "a.0.a", "0"});
  }
  std::string condition(const std::string& dotted) {
    std::string json = "{\"" + dotted + "\":{";
    const std::string op = one_of({"eq", "gt", "gte", "lt", "lte", "ne", "in", "prefix", "exists"});
    json.append("\"").append(op).append("\":");
    if (op == "in") return json.append("[1,").append(scalar()).append("]}}");
    return json.append(op == "prefix" ? "\"x\"" : op == "exists" ? "false" : scalar()).append("}}");
  }
  std::string conditions(const Texts& paths) {
    std::string json = R"({"all":[{})";
    Texts inner;
    for (const std::string& dotted : paths) {
      if (dotted.starts_with("a.") && random.one_in(2))
        inner.push_back(dotted.substr(2));
      else if (!random.one_in(4))
        json.append(",").append(condition(dotted));
    }
    if (!inner.empty()) json.append(R"(,{"a":{"element":)").append(conditions(inner)).append("}}");
    return json + "]}";
  }
};
// NOLINTEND(misc-no-recursion)

TEST_CASE("a query reads the row at which a match is listed", "[plan]") {
  Generator make;
  std::size_t matched = 0, proofs = 0;
  for (int round = 0; round < 2000; ++round) {
    Texts paths, declared;
    for (int i = 0; i < 3; ++i) {
      const std::string path = make.path();
      if (std::ranges::count(paths, path) > 0) continue;
      paths.push_back(path);
      declared.push_back(make.one_of({"", "-"}).append(path));
    }
    const std::uint8_t version = round % 4 == 0 ? 1 : 2;
    const IndexSchema index = index_on(declared, version, round % 4 == 1 ? 1 : 0);
    const std::string conditions = make.conditions(paths);
    const QueryPlan plan(where(conditions), index, round % 3 == 0);
    for (int i = 0; i < 25; ++i) {
      const std::string json = make.object(4);
      JsonTree document;
      REQUIRE(document.parse(json));
      const std::optional<std::string> tuple = plan.listed_tuple(document);
      CAPTURE(round, declared, conditions, json);
      // Strong buckets have no index of version 1, whose rows lack links.
      if (const auto proven = version > 1 ? proving_row(plan, document) : std::nullopt) {
        ++proofs;
        REQUIRE(*proven == tuple.value_or("") + "key");
      }
      if (!tuple) continue;
      ++matched;
      const auto rows = nominating_rows(plan, json);
      REQUIRE((!rows || std::ranges::count(*rows, *tuple + "key") == 1));
    }
  }
  CHECK(matched > 2000);
  CHECK(proofs > 500);
}

TEST_CASE("one row of an array nominates its key, however many are in the range", "[links]") {
  const IndexSchema index = index_on({"n"});
  for (const bool reverse : {false, true}) {
    const QueryPlan plan(where(R"({"n":{"gt":1,"lt":6}})"), index, reverse);
    CHECK(nominating_rows(plan, R"({"n":[1,2,3,4,5,6]})").value_or(Texts()).size() == 1);
  }
}

TEST_CASE("a row proves a match only if the index decides every condition") {
  const IndexSchema index = index_on({"a", "b"});
  JsonTree document;
  REQUIRE(document.parse(R"({"a":1,"b":2,"c":3})"));
  const auto proves = [&](const char* conditions) {
    return proving_row(QueryPlan(where(conditions), index, false), document).has_value();
  };
  CHECK(proves(R"({"a":1,"b":{"gt":1}})"));
  CHECK(!proves(R"({"a":1,"b":{"gt":2}})"));
  CHECK(!proves(R"({"a":1,"b":{"gt":1,"ne":2}})"));
  CHECK(!proves(R"({"a":1,"c":3})"));
}

TEST_CASE("in seeks each combination of values") {
  const IndexSchema index = index_on({"a", "-b", "c"});
  const QueryPlan plan(where(R"({"a":{"in":[3,1,1.0]},"b":{"in":[1,2,3],"gt":1},"c":{"gt":0}})"),
                       index, false);
  CHECK(plan.ranges(false).size() == 4);
  CHECK(std::ranges::is_sorted(plan.ranges(false), {}, &PositionRange::start));
  CHECK(QueryPlan(where(R"({"a":{"in":[]}})"), index, false).bounds().empty());
}

TEST_CASE("conditions on one element seek together") {
  const IndexSchema index = index_on({"i.s", "i.p"});
  CHECK(QueryPlan(where(R"({"i.s":1,"i.p":2})"), index, false).depends_on_correlation());
  CHECK_FALSE(QueryPlan(where(R"({"i":{"element":{"s":1,"p":2}}})"), index, false)
                  .depends_on_correlation());
}

TEST_CASE("a field that ignores case does so in every operator, and other fields do not") {
  const IndexSchema index = index_on({"u.name", "city"}, 2, 1);
  const char* const json = R"({"u":{"name":"ÉMILE"},"city":"Oslo"})";
  for (const char* const conditions : {R"({"u.name":"émile"})", R"({"u.name":{"prefix":"Ém"}})",
                                       R"({"any":[{"u":{"element":{"name":{"in":["Émile"]}}}}]})"})
    CHECK(matches(index, conditions, json));
  CHECK_FALSE(matches(index, R"({"u.name":{"ne":"émile"}})", json));
  CHECK_FALSE(matches(index, R"({"city":"oslo"})", json));
}

// Stored rows depend on it, so a newer library must not change the result.
TEST_CASE("case folding is the simple one of Unicode 15.0") {
  CHECK(fold_case("ΟΔΟΣ οδος ẞ ß İ I \u212a \U00010400") == "οδοσ οδοσ ß ß İ i k \U00010428");
  std::size_t changed = 0;
  for (unsigned point = 0x80; point < 0x20000; ++point) {
    if (point >= 0xd800 && point < 0xe000) continue;
    const unsigned tail = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    std::string text(1, static_cast<char>(0xff80U >> tail | point >> 6 * tail));
    for (unsigned i = tail; i-- > 0;) text += static_cast<char>(0x80U | (point >> 6 * i & 0x3fU));
    if (fold_case(text) != text) ++changed;
  }
  CHECK(changed == 1454 - 26);
}

}  // namespace
}  // namespace ouro::kv::plan_test
