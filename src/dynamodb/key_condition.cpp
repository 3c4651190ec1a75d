// Defines key_condition_of() of condition.hpp.
#include "dynamodb/condition.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <span>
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

/// Null if there is none.
const KeyTest* find_key_test(const std::vector<KeyTest>& tests, const KeyAttribute& key) {
  const auto test = std::ranges::find(tests, key.name, &KeyTest::attribute);
  return test == tests.end() ? nullptr : &*test;
}

/// The names of those `keys` that are not tested for equality, separated by commas.
std::string without_equality(const std::vector<KeyTest>& tests,
                             std::span<const KeyAttribute> keys) {
  std::string names;
  for (const KeyAttribute& key : keys) {
    const KeyTest* const test = find_key_test(tests, key);
    if (test == nullptr || test->op != KeyCondition::Op::equal)
      names.append(names.empty() ? "" : ", ").append(key.name);
  }
  return names;
}

/// A composite key is tested from left to right: for equality, up to the last tested attribute of
/// its sort key.
Status check_left_to_right(const std::vector<KeyTest>& tests, const KeySchema& schema) {
  if (const std::string names = without_equality(tests, schema.partition()); !names.empty())
    return validation_error(fmt::format(
        "HASH key attributes {} must have equality conditions specified in the query", names));
  for (std::size_t at = schema.sort().size(); at-- > 0;) {
    const std::string names = without_equality(tests, schema.sort().first(at));
    if (!names.empty() && find_key_test(tests, schema.sort()[at]) != nullptr)
      return validation_error(fmt::format(
          "RANGE key attributes {} must have equality conditions specified in the query "
          "because a condition is present on key attribute {}",
          names, schema.sort()[at].name));
  }
  return {};
}

/// The valid test of the schema's attribute number `at`. `preceding`: as in check_key_value().
Result<const KeyTest*> test_of_key(const std::vector<KeyTest>& tests, const KeySchema& schema,
                                   std::size_t at, std::size_t preceding) {
  const KeyAttribute& key = schema.attributes[at];
  const KeyTest* const test = find_key_test(tests, key);
  if (test == nullptr)
    return validation_error("Query condition missed key schema element: " + key.name);
  for (const Value* constant : test->constants) {
    if (constant->type != type_of(key))
      return invalid_parameter("Condition parameter type does not match schema type");
    if (const Status valid = check_key_value(schema, at, *constant, preceding); !valid)
      return valid.error();
  }
  return test;
}

/// Matches the tests with as many leading attributes of the schema.
Result<KeyCondition> match_key_tests(const std::vector<KeyTest>& tests, const KeySchema& schema) {
  const auto unsupported = [] { return validation_error("Query key condition not supported"); };
  KeyCondition selected;
  std::size_t preceding = 0;
  for (std::size_t at = 0; at < std::max(tests.size(), schema.partition_count); ++at) {
    if (at == schema.attributes.size()) return unsupported();
    if (at == schema.partition_count) preceding = 0;
    const Result<const KeyTest*> found = test_of_key(tests, schema, at, preceding);
    if (!found) return found.error();
    const KeyTest& test = **found;
    const bool in_sort_key = at >= schema.partition_count;
    if (in_sort_key && at + 1 == tests.size()) {
      selected.op = test.op;
      selected.operand = *test.constants.front();
      selected.upper = *test.constants.back();
      break;
    }
    if (test.op != KeyCondition::Op::equal) return unsupported();
    (in_sort_key ? selected.leading : selected.partition).push_back(*test.constants.front());
    preceding += size_of(*test.constants.front());
  }
  return selected;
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
  if (schema.is_composite()) {
    if (const Status ordered = check_left_to_right(tests, schema); !ordered) return ordered.error();
  } else if (tests.size() > 2) {
    return validation_error("Conditions can be of length 1 or 2 only");
  }
  return match_key_tests(tests, schema);
}

}  // namespace ouro::dynamodb
