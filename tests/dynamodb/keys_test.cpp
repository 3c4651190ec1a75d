// Keys, index terms, and the spans of queries and scans.
#include "tests/dynamodb/literals.hpp"
#include "tests/dynamodb/random_values.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace ouro::dynamodb::keys_test {
namespace {

using namespace literals;

using cluster::KeyType;

KeySchema sorted_by(KeyType type) { return {{{"p"}, {"s", type}}}; }

TEST_CASE("the format of keys is fixed") {
  const auto key = [](KeyType type, const char* item) {
    return *encode_key("orders", sorted_by(type), item_of(item));
  };
  CHECK(key(KeyType::string, R"({"p":"ann","s":"2026-01"})") == "orders/482c8948:3:ann/2026-01");
  CHECK(key(KeyType::number, R"({"p":"ann","s":12.50})") == "orders/482c8948:3:ann/383125");
  CHECK(key(KeyType::number, R"({"p":"ann","s":-12.5})") == "orders/482c8948:3:ann/17c874~");
}

TEST_CASE("a key must match its schema and its limits") {
  const KeySchema schema = sorted_by(KeyType::string);
  for (const char* key :
       {R"({"p":"a"})", R"({"p":"a","s":1})", R"({"p":"a","s":"b","x":1})", R"({"p":"","s":"b"})"})
    CHECK(!encode_key("t", schema, item_of(key)));
  const auto sized = [&schema](std::size_t partition, std::size_t sort) {
    return key_of_item(std::string(255, 't'), schema,
                       {{"p", {Type::string, std::string(partition, 'p')}},
                        {"s", {Type::string, std::string(sort, 's')}}});
  };
  CHECK(sized(2048, 1024)->size() <= 4096);
  CHECK(!sized(2049, 1));
  CHECK(!sized(1, 1025));
}

TEST_CASE("an index omits items without a valid key, and accepts only an absent one") {
  const KeySchema schema = sorted_by(KeyType::string);
  CHECK(!index_term(schema, item_of(R"({"p":"a"})")));
  CHECK(check_index_key("i", schema, item_of(R"({"p":"a"})")));
  for (const char* stored : {R"({"p":"a","s":""})", R"({"p":"a","s":null})", R"({"s":1})"}) {
    JsonTree tree;
    REQUIRE(tree.parse(stored));
    CHECK(!index_term(schema, tree));
    CHECK(!check_index_key("i", schema, tree));
  }
}

TEST_CASE("a key condition must select one partition and one range") {
  const std::vector<std::array<std::string, 2>> cases = {
      {"s = :0", "missed key schema element: p"},
      {"p = :0 AND x = :0", "missed key schema element: s"},
      {"p > :0", "not supported"},
      {"p = :0 OR s = :0", "KeyConditionExpression: OR"},
      {"p = :0 AND s <> :0", "KeyConditionExpression: <>"},
      {"p = :0 AND s > :0 AND s < :0", "one condition per key"},
      {"p.a = :0", "nested attributes"},
      {"size(p) = :0", "nested operations"},
      {":0 = :0", "No key attribute"},
      {"p = :0 AND s = p", "Multiple attribute names"},
      {"p = :0 AND s = :0", "does not match schema type"}};
  for (const auto& [text, reason] : cases) {
    const Condition condition = *expression("Condition", text, "\"a\"")->condition;
    CHECK(part_of(message_of(key_condition_of(condition, sorted_by(KeyType::number))), reason) ==
          reason);
  }
}

/// Has the constants of partition "a", and two that are in order.
Condition random_key_condition(Type type, Random& random) {
  const std::array tests{"s = :1",
                         "s < :1",
                         "s <= :1",
                         "s > :1",
                         "s >= :1",
                         ":1 < s",
                         ":1 <= s",
                         ":1 > s",
                         ":1 >= s",
                         "s BETWEEN :1 AND :2",
                         "begins_with(s, :1)"};
  const std::string test = tests.at(random.below(tests.size() - (type == Type::number ? 1 : 0)));
  std::vector bounds{random_scalar(type, random)};
  if (test.ends_with(":2")) bounds.push_back(random_scalar(type, random));
  std::ranges::sort(bounds, precedes);
  std::string values = "\"a\"";
  for (const Value& bound : bounds) append_stored(values += ',', bound);
  return *expression("Condition", test + " AND p = :0", values)->condition;
}

TEST_CASE("keys and positions sort like their values, and a span has exactly the matching ones") {
  std::size_t matched = 0;
  for (const std::uint64_t seed : Seeds(1000, 300)) {
    SeededRandom random(seed);
    const KeySchema schema = sorted_by(static_cast<KeyType>("SNB"[seed % 3]));
    const Condition condition = random_key_condition(type_of(schema.sort().front()), random);
    const KeyCondition selected = *key_condition_of(condition, schema);
    const Item bound{{"p", selected.partition.front()}, {"s", selected.operand}};
    for (int round = 0; round < 30; ++round) {
      const Value sort =
          round == 0 ? selected.operand : random_scalar(selected.operand.type, random);
      const Item item{{"p", {Type::string, random.one_in(9) ? "a/" : "a"}}, {"s", sort}};
      CAPTURE(seed, to_stored(item));
      const std::string key = *encode_key("t", schema, item),
                        position = *index_term(schema, item) + key;
      const bool wanted = matches(condition, item);
      matched += wanted ? 1 : 0;
      REQUIRE(table_span("t", selected).contains(key) == wanted);
      REQUIRE(index_span(selected).contains(position) == wanted);
      REQUIRE((decode_term(schema, *index_term(schema, item)) == item));
      if (item.front() != bound.front()) continue;
      REQUIRE((key < *encode_key("t", schema, bound)) == precedes(sort, selected.operand));
      REQUIRE((position < *index_term(schema, bound)) == precedes(sort, selected.operand));
    }
  }
  CHECK(matched > 0);
}

/// The partition key is `h` and `i`, and the sort key is `a`, `b` and `c`.
KeySchema composite_schema() { return {{{"h"}, {"i"}, {"a"}, {"b"}, {"c"}}, 2}; }

TEST_CASE("the format of terms is fixed") {
  using namespace std::string_literals;
  const Item item = item_of(R"({"p":"ann","h":"a","i":"nn","s":"x\u0000","n":12.5})");
  const KeyAttribute number{"n", KeyType::number};
  CHECK(index_term({{{"p"}}}, item) == "482c8948:3:ann/\0\1"s);
  CHECK(index_term({{{"p"}, {"s"}}}, item) == "482c8948:3:ann/x\0\xff\0\1"s);
  CHECK(index_term({{{"h"}, {"i"}}, 2}, item) == "482c8948:1:a/2:nn/\0\1"s);
  CHECK(index_term({{{"h"}, {"i"}, number, {"s"}}, 2}, item) ==
        "482c8948:1:a/2:nn/383125\0\1x\0\xff\0\1"s);
}

TEST_CASE("a composite key is tested from left to right") {
  const std::vector<std::array<std::string, 2>> cases = {
      {"h = :0 AND i = :0", "ok"},
      {"b > :0 AND i = :0 AND a = :0 AND h = :0", "ok"},
      {"h = :0", "HASH key attributes i must"},
      {"h > :0 AND a = :0", "HASH key attributes h, i must"},
      {"h = :0 AND i = :0 AND c = :0", "RANGE key attributes a, b must"},
      {"h = :0 AND i = :0 AND a > :0 AND b = :0", "RANGE key attributes a must"},
      {"h = :0 AND i = :0 AND x = :0", "missed key schema element: a"},
      {"h = :0 AND i = :0 AND a > :0 AND x = :0", "not supported"},
      {"h = :0 AND i = :0 AND a = :0 AND b = :0 AND c = :0 AND x = :0", "not supported"}};
  for (const auto& [text, reason] : cases) {
    const Condition condition = *expression("Condition", text, "\"a\"")->condition;
    CHECK(part_of(message_of(key_condition_of(condition, composite_schema())), reason) == reason);
  }
}

TEST_CASE("the attributes of a composite key share its size limit") {
  const auto accepted = [](std::size_t in_partition_key, std::size_t in_sort_key) {
    const Item item =
        item_of(R"({"h":"1","a":"1","b":"1","i":")" + std::string(in_partition_key, 'x') +
                R"(","c":")" + std::string(in_sort_key, 'x') + "\"}");
    std::string values = "\"1\"";
    for (const char* attribute : {"i", "c"}) append_stored(values += ',', *find(item, attribute));
    const auto query =
        expression("Condition", "h = :0 AND i = :1 AND a = :0 AND b = :0 AND c < :2", values);
    const bool written = check_index_key("i", composite_schema(), item).has_value();
    CHECK(key_condition_of(*query->condition, composite_schema()).has_value() == written);
    return written;
  };
  CHECK(accepted(2047, 1022));
  CHECK(!accepted(2048, 1));
  CHECK(!accepted(1, 1023));
}

/// One to four attributes in the partition key and up to four in the sort key, from `k0` on.
KeySchema random_schema(Random& random) {
  KeySchema schema{.partition_count = 1 + random.below(4)};
  for (std::uint64_t left = schema.partition_count + random.below(5); left > 0; --left)
    schema.attributes.push_back({std::string("k").append(std::to_string(schema.attributes.size())),
                                 static_cast<KeyType>("SNB"[random.below(3)])});
  return schema;
}

/// `item` with other values for a few attributes of the schema, and for those that it lacks.
Item varied(Item item, const KeySchema& schema, Random& random) {
  for (const KeyAttribute& attribute : schema.attributes)
    if (find(item, attribute.name) == nullptr || random.one_in(4))
      assign(item, attribute.name, random_scalar(type_of(attribute), random));
  return item;
}

/// Compares some first attributes with those of `pivot`.
Condition random_composite_condition(const KeySchema& schema, const Item& pivot, Random& random) {
  const std::size_t count = schema.partition_count + random.below(schema.sort().size() + 1);
  std::string text, values;
  for (std::size_t at = 0; at < count; ++at) {
    const std::string& attribute = schema.attributes[at].name;
    const std::string constant = std::string(":").append(std::to_string(at));
    const Value& value = *find(pivot, attribute);
    std::vector bounds{value};
    std::vector tests{fmt::format("{} = {}", attribute, constant)};
    if (at + 1 == count && at >= schema.partition_count) {
      for (const char* op : {" < ", " <= ", " > ", " >= "})
        tests.push_back(fmt::format("{}{}{}", attribute, op, constant));
      tests.push_back(fmt::format("{} BETWEEN {} AND :{}", attribute, constant, count));
      if (value.type != Type::number)
        tests.push_back(fmt::format("begins_with({}, {})", attribute, constant));
    }
    const std::string& test = tests[random.below(tests.size())];
    if (test.contains("BETWEEN")) bounds.push_back(random_scalar(value.type, random));
    std::ranges::sort(bounds, precedes);
    for (const Value& bound : bounds) append_stored(values += values.empty() ? "" : ",", bound);
    if (text.empty())
      text = test;
    else if (random.one_in(2))
      text += " AND " + test;
    else
      text.insert(0, test + " AND ");
  }
  return *expression("Condition", text, values)->condition;
}

TEST_CASE("a span of a composite index has the matching items, in the order of their attributes") {
  std::size_t ordered = 0;
  for (const std::uint64_t seed : Seeds(2000, 300)) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const KeySchema schema = random_schema(random);
    const Item pivot = varied({}, schema, random);
    const Condition condition = random_composite_condition(schema, pivot, random);
    const Result<KeyCondition> planned = key_condition_of(condition, schema);
    REQUIRE(message_of(planned) == "ok");
    const KeySpan span = index_span(*planned);
    std::map<std::string, Item> selected;
    for (int round = 0; round < 40; ++round) {
      Item item = varied(pivot, schema, random);
      CAPTURE(to_stored(item));
      const std::string term = index_term(schema, item).value();
      const std::string position = term + random_scalar(Type::binary, random).bytes;
      REQUIRE((decode_term(schema, term) == item));
      REQUIRE(!decode_term(schema, term.substr(0, random.below(term.size()))));
      REQUIRE(span.contains(position) == matches(condition, item));
      if (span.contains(position)) selected[position] = item;
      item.erase(item.begin() + static_cast<std::ptrdiff_t>(random.below(item.size())));
      REQUIRE(!index_term(schema, item));
    }
    // An item has its attributes in name order, which is the schema's.
    const auto is_before = [](const auto& left, const auto& right) {
      return std::ranges::lexicographical_compare(left.second, right.second, precedes,
                                                  &Attribute::value, &Attribute::value);
    };
    REQUIRE(std::is_sorted(selected.begin(), selected.end(), is_before));
    ordered += selected.size();
  }
  CHECK(ordered > 0);
}

TEST_CASE("the segments of a scan divide a table without gaps") {
  for (const std::uint32_t total : {1, 2, 7, 1'000'000}) {
    CHECK(segment_span("t/", 0, total).contains("t/00000000:1:a/"));
    CHECK(segment_span("t/", total - 1, total).contains("t/ffffffff:1:a/"));
    CHECK(!segment_span("t/", total - 1, total).contains("t0/00000000:1:a/"));
    for (std::uint32_t at = 1; at < std::min(total, 50U); ++at)
      CHECK(segment_span("t/", at - 1, total).end == segment_span("t/", at, total).start);
  }
}

}  // namespace
}  // namespace ouro::dynamodb::keys_test
