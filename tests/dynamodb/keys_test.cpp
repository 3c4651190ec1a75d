// Keys, index terms, and the spans of queries and scans.
#include "tests/dynamodb/literals.hpp"
#include "tests/dynamodb/random_values.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace ouro::dynamodb::keys_test {
namespace {

using namespace literals;

using cluster::KeyType;

KeySchema sorted_by(KeyType type) { return {{"p"}, KeyAttribute{"s", type}}; }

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
    const Condition condition = random_key_condition(type_of(*schema.sort), random);
    const KeyCondition selected = *key_condition_of(condition, schema);
    const Item bound{{"p", selected.partition}, {"s", selected.operand}};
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
