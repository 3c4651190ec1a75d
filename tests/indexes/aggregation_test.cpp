#include "base/json_numbers.hpp"
#include "kv/model/index/query.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::kv::aggregation_test {
namespace {

/// The totals as JSON, or the error's message.
std::string totals_of(std::string_view body, const std::vector<std::string>& documents) {
  const Outcome<QueryBody> query = parse_query(body);
  REQUIRE(query.has_value());
  const Aggregation wanted = query->aggregation.value_or(Aggregation());
  QueryTotals totals;
  for (const std::string& json : documents) {
    JsonTree document;
    REQUIRE(document.parse(json));
    const Result<QueryTotals> one = wanted.of(document);
    if (!one) return one.error().message;
    const Status added = add_encoded_totals(totals, wanted.encode(*one));
    if (!added) return added.error().message;
  }
  return wanted.json(totals);
}

TEST_CASE("sums are exact and skip other types, and extremes skip null") {
  const char* const all = R"({"sum":"n","min":"n","max":"n"})";
  CHECK(totals_of(all, {R"({"n":0.1})", R"({"n":[0.2,9007199254740993,null]})", R"({"n":"7"})",
                        "{}"}) == R"({"count":4,"sum":9007199254740993.3,"min":0.1,"max":"7"})");
  CHECK(totals_of(all, {}) == R"({"count":0,"sum":0,"min":null,"max":null})");
}

TEST_CASE("a key counts once in each of its groups") {
  CHECK(totals_of(R"({"group_by":"g","sum":"n"})",
                  {R"({"g":[1,1.0,"1"],"n":2})", R"({"g":1e0,"n":3})", "{}"}) ==
        R"({"count":3,"sum":5,"groups":[{"value":null,"count":1,"sum":0},)"
        R"({"value":1,"count":2,"sum":5},{"value":"1","count":1,"sum":2}]})");
}

TEST_CASE("each element of an array adds to its own group") {
  CHECK(totals_of(R"({"group_by":"i.s","sum":"i.q"})",
                  {R"({"i":[{"s":"a","q":1},{"s":"b","q":2},{"s":"a","q":4}]})"}) ==
        R"({"count":1,"sum":7,"groups":[{"value":"a","count":1,"sum":5},)"
        R"({"value":"b","count":1,"sum":2}]})");
  CHECK(totals_of(R"({"group_by":"p.0","sum":"p.1"})", {R"({"p":["a",3]})"}) ==
        R"({"count":1,"sum":3,"groups":[{"value":"a","count":1,"sum":3}]})");
}

TEST_CASE("groups, digits and values are bounded") {
  std::vector<std::string> documents(query_groups_max, R"({"g":)");
  for (std::size_t i = 0; i < documents.size(); ++i) documents[i] += std::to_string(i) + "}";
  CHECK(totals_of(R"({"group_by":"g"})", documents).starts_with(R"({"count":1000,)"));
  documents.emplace_back("{}");
  CHECK(totals_of(R"({"group_by":"g"})", documents).starts_with("the query has more than 1000"));
  CHECK(totals_of(R"({"sum":"n"})", {R"({"n":[1e999999999,1]})"}).starts_with("the exact sum"));
  CHECK(totals_of(R"({"max":"n"})", {R"({"n":")" + std::string(2000, 'x') + "\"}"})
            .starts_with("a value for"));
}

TEST_CASE("only valid numbers outside strings are extracted") {
  const ExtractedNumbers found = extract_numbers(R"(["1\"2\\",-1e999,true,0.10,1.])");
  CHECK(found.json == R"(["1\"2\\",0,true,1,1.])");
  CHECK((found.numbers == std::vector<std::string_view>{"-1e999", "0.10"}));
}

}  // namespace
}  // namespace ouro::kv::aggregation_test
