// Placeholders, and the legacy parameters.
#include "dynamodb/encoding.hpp"
#include "tests/dynamodb/literals.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <string>
#include <vector>

namespace ouro::dynamodb::parameters_test {
namespace {

using namespace literals;

Result<Expressions> of_update(const std::string& fields) {
  return expressions_of('{' + fields + '}',
                        {.projection = true, .update = true, .condition = true});
}

TEST_CASE("a placeholder stands for one whole name, in any expression of its request") {
  const auto parsed = of_update(R"("UpdateExpression":"REMOVE #a","ConditionExpression":"#b = x",)"
                                R"("ExpressionAttributeNames":{"#a":"a.b[0]","#b":"name"})");
  REQUIRE(parsed);
  CHECK(root_of(parsed->update->actions.at(0).path) == "a.b[0]");
  CHECK(std::string(attributes_of(*parsed->condition).at(0)) == "name");
}

TEST_CASE("parameters that do not fit together are rejected") {
  const std::string names = R"("UpdateExpression":"REMOVE a","ExpressionAttributeNames":)";
  const std::vector<std::array<std::string, 2>> cases = {
      {R"("Expected":{},"UpdateExpression":"REMOVE a")",
       "{Expected} Expression parameters: {UpdateExpression}"},
      {R"("ExpressionAttributeValues":{})", "UpdateExpression and ConditionExpression are null"},
      {R"("ExpressionAttributeNames":{})", "only be specified"},
      {R"("UpdateExpression":1)", "Expected a string"},
      {names + "{}", "must not be empty"},
      {names + R"({"a":"a"})", "invalid key"},
      {names + R"({"#a":""})", "Empty attribute name for key #a"},
      {names + R"({"#b":"b","#a":"a"})", "keys: {#a, #b}"},
      {R"("ConditionalOperator":"OR")", "cannot be used"},
      {R"("ConditionalOperator":"XOR")", "enum value set"},
      {R"("Expected":{"a":{}})", "Value must be provided"},
      {R"("Expected":[])", "Expected an object"},
      {R"("Expected":{"a":{"Exists":false,"Value":{"N":"1"}}})", "Value cannot be used"},
      {R"("Expected":{"a":{"ComparisonOperator":"EQ"}})", "number of argument(s)"},
      {R"("Expected":{"a":{"ComparisonOperator":"LT","Value":{"L":[]}}})", "not valid for L"},
      {R"("AttributeUpdates":{"a":{}})", "Only DELETE"},
      {R"("AttributeUpdates":{"a":{"Action":"ADD","Value":{"S":""}}})",
       "not supported for the type S"},
      {R"("AttributesToGet":[])", "greater than or equal to 1"},
      {R"("AttributesToGet":["a","b","a"])", "Duplicate"}};
  for (const auto& [fields, reason] : cases)
    CHECK(part_of(message_of(of_update(fields)), reason) == reason);
  CHECK(!expressions_of("{}", {.key_condition = true}));
  CHECK(!expressions_of(R"({"KeyConditions":{"p":{"ComparisonOperator":"NULL"}}})",
                        {.key_condition = true}));
}

TEST_CASE("KeyConditions combines with a projection or filter expression") {
  const auto query = [](const std::string& fields) {
    return expressions_of(
        R"({"KeyConditions":{"p":{"ComparisonOperator":"EQ","AttributeValueList":[{"S":"a"}]}},)" +
            fields + "}",
        {.projection = true, .filter = true, .key_condition = true});
  };
  const auto mixed =
      query(R"("ProjectionExpression":"#k","ExpressionAttributeNames":{"#k":"Key"},)"
            R"("FilterExpression":"n = :n","ExpressionAttributeValues":{":n":{"N":"1"}})");
  REQUIRE(mixed);
  CHECK(mixed->key_condition.has_value());
  CHECK(mixed->projection.has_value());
  CHECK(mixed->filter.has_value());

  const std::vector<std::array<std::string, 2>> rejected = {
      {R"("KeyConditionExpression":"p = :p")", "{KeyConditions}"},
      {R"("FilterExpression":"a = b","AttributesToGet":["a"])", "{AttributesToGet}"}};
  for (const auto& [fields, reason] : rejected)
    CHECK(part_of(message_of(query(fields)), reason) == reason);
}

TEST_CASE("each legacy comparison becomes its expression") {
  const std::vector<std::array<std::string, 2>> cases = {
      {"EQ", "a = :0"},
      {"NE", "a <> :0"},
      {"LT", "a < :0"},
      {"LE", "a <= :0"},
      {"GT", "a > :0"},
      {"GE", "a >= :0"},
      {"IN", "a IN (:0)"},
      {"BEGINS_WITH", "begins_with(a, :0)"},
      {"CONTAINS", "contains(a, :0)"},
      {"NOT_CONTAINS", "NOT contains(a, :0) AND attribute_exists(a)"}};
  for (const auto& [op, text] : cases) {
    const auto legacy =
        of_update(R"("ConditionalOperator":"OR","Expected":{"b":{"Exists":false},)"
                  R"("a":{"AttributeValueList":[{"S":"x"}],"ComparisonOperator":")" +
                  op + "\"}}");
    const auto modern = expression("Condition", text + " OR attribute_not_exists(b)", "\"x\"");
    CHECK(encode_condition(*legacy->condition) == encode_condition(*modern->condition));
  }
}

TEST_CASE("legacy updates append to lists, and create no item in order to delete from it") {
  const auto parsed =
      of_update(R"("AttributeUpdates":{"l":{"Action":"ADD","Value":{"L":[{"N":"2"}]}},)"
                R"("a.b":{"Value":{"N":"3"}},"x":{"Action":"DELETE"}})");
  CHECK(to_stored(*apply_update(*parsed->update, item_of(R"({"l":[1],"x":1})"))) ==
        R"({"a.b":3,"l":[1,2]})");
  CHECK(parsed->update->creates);
  CHECK(!of_update(R"("AttributeUpdates":{"x":{"Action":"DELETE"}})")->update->creates);
}

}  // namespace
}  // namespace ouro::dynamodb::parameters_test
