// Defines key_condition_of() of condition.hpp.
#include "dynamodb/condition.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::dynamodb {
namespace {

/// A comparison of one attribute with constants.
struct KeyTest {
  std::string_view attribute{};
  KeyCondition::Op op = KeyCondition::Op::any;
  std::vector<const Value*> constants{};
};

/// `mirrored`: the attribute is on the right.
std::optional<KeyCondition::Op> key_operator(Predicate::Op op, bool mirrored) {
  using enum KeyCondition::Op;
  switch (op) {
    case Predicate::Op::equal:
      return equal;
    case Predicate::Op::less:
      return mirrored ? greater : less;
    case Predicate::Op::less_equal:
      return mirrored ? greater_equal : less_equal;
    case Predicate::Op::greater:
      return mirrored ? less : greater;
    case Predicate::Op::greater_equal:
      return mirrored ? less_equal : greater_equal;
    case Predicate::Op::between:
      return between;
    case Predicate::Op::begins_with:
      return begins_with;
    default:
      return std::nullopt;
  }
}

Error invalid_key_test(std::string_view reason) {
  return validation_error(
      std::string("Invalid condition in KeyConditionExpression: ").append(reason));
}

Result<KeyTest> key_test_of(const Predicate& predicate, const std::vector<Value>& values) {
  const bool mirrored = !predicate.operands.empty() && predicate.operands.front().path.empty();
  const std::optional<KeyCondition::Op> op = key_operator(predicate.op, mirrored);
  if (!op)
    return validation_error(std::string("Invalid operator used in KeyConditionExpression: ")
                                .append(name(predicate.op)));
  if (mirrored && *op >= KeyCondition::Op::between)
    return invalid_key_test(std::string(name(predicate.op)) +
                            " operator must have the key attribute as its first operand");
  KeyTest test{.op = *op};
  for (const Operand& operand : predicate.operands) {
    if (operand.size)
      return validation_error("KeyConditionExpressions cannot contain nested operations");
    if (operand.path.size() > 1)
      return validation_error(
          "KeyConditionExpressions cannot have conditions on nested attributes");
    if (operand.path.empty())
      test.constants.push_back(&values[operand.value]);
    else if (!std::exchange(test.attribute, root_of(operand.path)).empty())
      return invalid_key_test("Multiple attribute names used in one condition");
  }
  if (test.attribute.empty()) return invalid_key_test("No key attribute specified");
  return test;
}

Result<const KeyTest*> test_of_key(const std::vector<KeyTest>& tests, const KeySchema& schema,
                                   const KeyAttribute& key) {
  const auto test = std::ranges::find(tests, key.name, &KeyTest::attribute);
  if (test == tests.end())
    return validation_error("Query condition missed key schema element: " + key.name);
  for (const Value* constant : test->constants) {
    if (constant->type != type_of(key))
      return invalid_parameter("Condition parameter type does not match schema type");
    if (const Status valid = check_key_value(schema, key.name, *constant); !valid)
      return valid.error();
  }
  return &*test;
}

}  // namespace

Result<KeyCondition> key_condition_of(const Condition& condition, const KeySchema& schema) {
  std::vector<KeyTest> tests;
  for (const Predicate& predicate : condition.predicates) {
    if (predicate.op == Predicate::Op::conjunction) continue;
    Result<KeyTest> test = key_test_of(predicate, condition.values);
    if (!test) return test.error();
    tests.push_back(std::move(*test));
  }
  for (const KeyTest& test : tests)
    if (std::ranges::count(tests, test.attribute, &KeyTest::attribute) > 1)
      return validation_error("KeyConditionExpressions must only contain one condition per key");
  if (tests.size() > 2) return validation_error("Conditions can be of length 1 or 2 only");

  const Result<const KeyTest*> partition = test_of_key(tests, schema, schema.partition);
  if (!partition) return partition.error();
  if ((*partition)->op != KeyCondition::Op::equal || (tests.size() == 2 && !schema.sort))
    return validation_error("Query key condition not supported");
  const Value& selected = *(*partition)->constants.front();
  if (tests.size() == 1) return KeyCondition{.partition = selected};
  const Result<const KeyTest*> sort = test_of_key(tests, schema, *schema.sort);
  if (!sort) return sort.error();
  return KeyCondition{selected, (*sort)->op, *(*sort)->constants.front(),
                      *(*sort)->constants.back()};
}

}  // namespace ouro::dynamodb
