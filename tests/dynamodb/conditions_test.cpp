// Condition and projection expressions.
#include "base/random.hpp"
#include "dynamodb/encoding.hpp"
#include "tests/dynamodb/literals.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <string>
#include <vector>

namespace ouro::dynamodb::conditions_test {
namespace {

using namespace literals;

constexpr const char* sample =
    R"({"n":10,"s":"héllo","b":{"$B":"AAEC"},"ns":{"$NS":[1,2]},"l":[1,{"k":"v","j":2},[3]],"z":null})";

/// "true", "false" or the error. The condition takes the way through its encoding.
std::string verdict(const std::string& text, const std::string& values = "") {
  const Result<Expressions> parsed = expression("Condition", text, values);
  if (!parsed) return parsed.error().message;
  return matches(decode_condition(encode_condition(*parsed->condition)).value(), item_of(sample))
             ? "true"
             : "false";
}

void check_verdicts(const std::vector<std::array<std::string, 3>>& cases) {
  for (const auto& [text, values, expected] : cases) {
    INFO(text.substr(0, 80));
    CHECK(part_of(verdict(text, values), expected) == expected);
  }
}

TEST_CASE("comparisons and functions follow the types of their operands") {
  check_verdicts({{"n = :0", "10.0", "true"},
                  {"n > :0", "9", "true"},
                  {"n > :0", "\"9\"", "false"},
                  {"n <= :0", "\"9\"", "false"},
                  {"n <> :0", "\"10\"", "true"},
                  {"x <> :0", "1", "true"},
                  {"x = y", "", "false"},
                  {"x = :0", "null", "false"},
                  {"z = :0", "null", "true"},
                  {"ns = :0", R"({"$NS":[2,1]})", "true"},
                  {"n between :0 and :0", "10", "true"},
                  {"n BETWEEN :0 AND :1", "1,9", "false"},
                  {"n IN (x, :0, :1)", "1,10", "true"},
                  {"n IN (:0)", "1", "false"},
                  {"(l[1].k) = (:0)", "\"v\"", "true"},
                  {"attribute_exists(ns[0])", "", "false"},
                  {"attribute_not_exists(l[3].k)", "", "true"},
                  {"attribute_type(ns, :0)", "\"NS\"", "true"},
                  {"attribute_type(:0, :1)", "1,\"N\"", "true"},
                  {"attribute_type(:0, :1)", "1,\"S\"", "false"},
                  {"begins_with(s, :0)", "\"hé\"", "true"},
                  {"begins_with(b, :0)", R"("\u0000")", "false"},
                  {"contains(b, :0)", R"({"$B":"AQI="})", "true"},
                  {"contains(ns, :0)", "2", "true"},
                  {"contains(l, :0)", "[3]", "true"},
                  {"contains(n, :0)", "1", "false"},
                  {"size(s) = :0", "5", "true"},
                  {"size(l) BETWEEN size(ns) AND size(b)", "", "true"},
                  {"size(n) >= :0", "0", "false"}});
}

TEST_CASE("invalid conditions are rejected with their reason") {
  check_verdicts({{"", "", "Invalid ConditionExpression: The expression can not be empty;"},
                  {"n =", "", R"(token: "<EOF>", near: "=")"},
                  {"n == s", "", R"(token: "=", near: "== s")"},
                  {"n", "", "<EOF>"},
                  {"n AND s = b", "", R"(token: "AND")"},
                  {"é = n", "", R"(token: "é")"},
                  {"n = 1", "", R"(token: "1")"},
                  {"l[-1] = n", "", "Syntax error"},
                  {"l[9999999999] = n", "", "allowable range"},
                  {"l.Status = n", "", "reserved keyword: Status"},
                  {"zone = = n", "", "Syntax error"},
                  {"#a = n", "", "attribute name: #a"},
                  {"n = :a", "", "attribute value: :a"},
                  {"n = :0", "1,2", "keys: {:1}"},
                  {"((n = s))", "", "redundant"},
                  {"n = n", "", "must be distinct"},
                  {"size(s)", "", "used this way"},
                  {"contains(s, n) = b", "", "used this way"},
                  {"Size(s) = n", "", "Invalid function name"},
                  {"if_not_exists(s, n) = b", "", "not allowed in a condition"},
                  {"contains(s)", "", "number of operands: 1"},
                  {"attribute_exists(:0)", "1", "requires a document path"},
                  {"begins_with(s, :0)", "1", "operand type: N"},
                  {"n < :0", "true", "operand type: BOOL"},
                  {"attribute_type(n, :0)", "\"X\"", "type name"},
                  {"attribute_type(:0, :1)", "1,2", "operand type: N"},
                  {"n BETWEEN :0 AND :1", "10,9", "greater than or equal"},
                  {"n BETWEEN :0 AND :1", "1,\"a\"", "same data type"}});
}

TEST_CASE("expressions are bounded") {
  const auto times = [](std::size_t count, const char* piece) {
    std::string text;
    while (count-- > 0) text += piece;
    return text;
  };
  check_verdicts({{times(4096, "("), "", "levels of parentheses"},
                  {times(2048, "f("), "", "levels of parentheses"},
                  {times(300, "(n=s OR ") + "n<>s" + times(300, ")"), "", "true"},
                  {times(1001, "NOT ") + "n = s", "", "true"},
                  {times(4093, " ") + "n=s", "", "false"},
                  {times(4094, " ") + "n=s", "", "expression size: 4097"},
                  {"n IN (" + times(99, "s,") + "s)", "", "false"},
                  {"n IN (" + times(100, "s,") + "s)", "", "too many operands"},
                  {times(32, "a.") + "a = n", "", "nesting levels: 33"}});
  const auto repeated =
      expression("Condition", times(400, "n=:0 OR ") + "n=s", '"' + times(50'000, "x") + '"');
  CHECK(encode_condition(*repeated->condition).size() < 60'000);
}

/// Appends a formula with only the parentheses that an operator of strength `outer` needs, and
/// returns its value. OR has strength 0, AND 1 and NOT 2.
bool random_formula(std::string& text, Random& random, unsigned depth, std::uint64_t outer) {
  if (depth == 0 || random.one_in(5)) {
    const bool value = random.one_in(2);
    text += value ? "l[1].j BETWEEN l[0] AND n" : "attribute_exists(x)";
    return value;
  }
  const std::uint64_t strength = random.below(3);
  if (strength == 2) return !random_formula(text += "not ", random, depth - 1, strength);
  if (strength < outer) text += '(';
  const bool left = random_formula(text, random, depth - 1, strength);
  const bool right =
      random_formula(text += strength == 0 ? " OR " : "\nAnd ", random, depth - 1, strength);
  if (strength < outer) text += ')';
  return strength == 0 ? left || right : left && right;
}

TEST_CASE("NOT binds more tightly than AND, and AND than OR") {
  for (const std::uint64_t seed : Seeds(1000, 200)) {
    SeededRandom random(seed);
    std::string text;
    const bool value = random_formula(text, random, 5, 0);
    CAPTURE(seed, text);
    REQUIRE(verdict(text) == (value ? "true" : "false"));
  }
}

TEST_CASE("a projection keeps the structure around its paths") {
  const std::vector<std::array<std::string, 2>> cases = {
      {"z, x, n", R"({"n":10,"z":null})"},
      {"l[2][0], l[1].x, l[0]", R"({"l":[1,[3]]})"},
      {"l[1].k, l[1].j", R"({"l":[{"j":2,"k":"v"}]})"},
      {"l[7], n.x", "{}"},
      {"l[1].k, n, l",
       "overlap with each other; must remove or rewrite one of these paths; path one: [l, [1], k], "
       "path two: [l]"},
      {"n, n", "overlap"},
      {"l[0], l.k", "conflict"},
      {"n,", "Syntax error"}};
  for (const auto& [text, expected] : cases) {
    const Result<Expressions> parsed = expression("Projection", text);
    CHECK((parsed ? to_stored(project(*parsed->projection, item_of(sample)))
                  : part_of(message_of(parsed), expected)) == expected);
  }
}

}  // namespace
}  // namespace ouro::dynamodb::conditions_test
