// Update expressions.
#include "base/random.hpp"
#include "dynamodb/encoding.hpp"
#include "tests/dynamodb/literals.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <string>
#include <vector>

namespace ouro::dynamodb::updates_test {
namespace {

using namespace literals;

/// The new item or the error. The update takes the way through its encoding.
std::string updated(const std::string& item, const std::string& text, const std::string& values,
                    Item* written = nullptr) {
  const Result<Expressions> parsed = expression("Update", text, values);
  if (!parsed) return parsed.error().message;
  const Update update = decode_update(encode_update(*parsed->update, {})).value().update;
  const Result<Item> result = apply_update(update, item_of(item), written);
  return result ? to_stored(*result) : result.error().message;
}

TEST_CASE("all actions of an update read the old item") {
  const std::vector<std::array<std::string, 4>> cases = {
      {R"({"a":1,"b":2})", "SET a = b, b = a", "", R"({"a":2,"b":1})"},
      {R"({"a":1})", "remove a set b = a - :0", "0.25", R"({"b":0.75})"},
      {R"({"a":1})", "SET a = if_not_exists(a, x) + :0, b = (if_not_exists(b, :0) + a)", "5",
       R"({"a":6,"b":6})"},
      {"{}", "SET l = list_append(:0, if_not_exists(l, :1))", "[1],[2]", R"({"l":[1,2]})"},
      {R"({"m":{"a":1}})", "ADD m.a :0, m.b :0 REMOVE m.c", "2", R"({"m":{"a":3,"b":2}})"},
      {R"({"s":{"$NS":[2,10]}})", "ADD s :0", R"({"$NS":[10,3]})", R"({"s":{"$NS":[2,3,10]}})"},
      {R"({"s":{"$NS":[1]},"t":{"$NS":[1,2]}})", "DELETE s :0, t :0, u :0", R"({"$NS":[1]})",
       R"({"t":{"$NS":[2]}})"},
      {R"({"b":{"b":1,"d":1},"d":1,"f":1})", "SET e = d, b.c = d, a = d, b.a = d REMOVE f, b.d, d",
       "", R"({"a":1,"b":{"a":1,"b":1,"c":1},"e":1})"},
      {R"({"l":[0,[1,2]]})", "REMOVE l[0], l[1][0]", "", R"({"l":[[2]]})"}};
  for (const auto& [item, text, values, expected] : cases)
    CHECK(updated(item, text, values) == expected);
}

TEST_CASE("invalid updates are rejected with their reason") {
  const std::vector<std::array<std::string, 3>> cases = {
      {"PUT n", "", R"(token: "PUT", near: "PUT n")"},
      {"SET a = n + n + n", "", "Syntax error"},
      {"ADD a n", "", "Syntax error"},
      {"SET a = n SET b = n", "", "only be used once"},
      {"SET l[0] = n REMOVE l", "", "overlap"},
      {"SET a = size(l)", "", "not allowed in an update"},
      {"SET a = n + :0", "\"1\"", "operand type: S"},
      {"SET a = if_not_exists(:0, n)", "1", "requires a document path"},
      {"SET a = list_append(l)", "", "number of operands"},
      {"ADD l :0", "[1]", "operand type: LIST"},
      {"DELETE n :0", "1", "operand type: NUMBER"},
      {"SET a = x + n", "", "does not exist in the item"},
      {"SET a = l + n", "", "incorrect data type"},
      {"ADD n :0", R"({"$NS":[1]})", "incorrect data type"},
      {"SET x.y = n", "", "invalid for update"},
      {"REMOVE l.y", "", "invalid for update"},
      {"ADD n :0", "1e50", "38 significant digits"},
      {"SET l[0] = :0", std::string(32, '[') + std::string(32, ']'), "Nesting Levels"},
      {"SET a = :0, b = :0", '"' + std::string(item_size_max / 2, 'x') + '"',
       "Item size to update"}};
  for (const auto& [text, values, reason] : cases)
    CHECK(part_of(updated(R"({"l":[],"n":1})", text, values), reason) == reason);
}

TEST_CASE("an update may read the key attributes, but change neither") {
  const KeySchema schema{{{"p"}, {"s"}}};
  CHECK(!check_update(*expression("Update", "REMOVE a, p.x")->update, schema));
  CHECK(!check_update(*expression("Update", "SET s = a")->update, schema));
  CHECK(check_update(*expression("Update", "SET a.p = p, a.s = s")->update, schema));
}

TEST_CASE("a small update can fill an item to its size limit, but not beyond") {
  const Update update = *expression("Update", "SET b = :0", R"("x")")->update;
  const auto fits = [&update](std::size_t size) {
    return apply_update(update, {{"a", {Type::string, std::string(size, 'x')}}}).has_value();
  };
  CHECK(fits(item_size_max - 3));  // the two names and the new value take a byte each
  CHECK(!fits(item_size_max - 2));
}

TEST_CASE("an update reports what it wrote at its paths, and nothing beyond the end of a list") {
  Item written;
  CHECK(updated(R"({"l":[0,1,2],"n":1})", "SET l[9] = :0, l[1] = :1 REMOVE l[0], n", "7,8",
                &written) == R"({"l":[8,2,7]})");
  CHECK(to_stored(written) == R"({"l":[8]})");
}

TEST_CASE("list indexes refer to the old list, in whatever order the actions are") {
  for (const std::uint64_t seed : Seeds(500, 200)) {
    SeededRandom random(seed);
    std::string sets = "a = l[0]", removes = "b", expected;
    const auto add = [&random](std::string& list, const std::string& action) {
      random.one_in(2) ? list.append(", ").append(action) : list.insert(0, action + ", ");
    };
    for (unsigned index = 0; index < 8; ++index) {
      const std::string path = "l[" + std::to_string(index) + "]",
                        source = std::to_string(random.below(5));
      const std::uint64_t choice = random.below(3);
      if (choice == 0) add(removes, path);
      if (choice == 1) add(sets, std::string(path).append(" = l[").append(source).append("]"));
      if (choice == 1 || (choice == 2 && index < 5))
        expected.append(expected.empty() ? "" : ",")
            .append(choice == 1 ? source : std::to_string(index));
    }
    const std::string text = std::string("SET ").append(sets).append(" REMOVE ").append(removes);
    CAPTURE(seed, text);
    REQUIRE(updated(R"({"l":[0,1,2,3,4]})", text, "") == R"({"a":0,"l":[)" + expected + "]}");
  }
}

}  // namespace
}  // namespace ouro::dynamodb::updates_test
