// Conditions and filters. They are flat, so neither decoding nor evaluating them recurses.
#pragma once

#include "dynamodb/keys.hpp"
#include "dynamodb/path.hpp"
#include "dynamodb/value.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::dynamodb {

constexpr std::size_t in_operands_max = 100;

struct Operand {
  Path path{};              ///< Empty for a constant,
  std::uint32_t value = 0;  ///< which is this element of the expression's values.
  bool size = false;        ///< In a condition: the function size() of that.
};

/// A comparison or a function with its operands, or a logical operator, which has none.
struct Predicate {
  enum class Op : std::uint8_t {
    equal,
    not_equal,
    less,
    less_equal,
    greater,
    greater_equal,
    between,
    in,
    exists,
    not_exists,
    has_type,
    begins_with,
    contains,
    negation,
    conjunction,
    disjunction
  };

  Op op = Op::equal;
  std::vector<Operand> operands{};
};

/// As an expression spells it.
std::string_view name(Predicate::Op op);
bool takes_operands(Predicate::Op op, std::size_t count);
/// Whether a constant operand may have that type.
bool takes_constant(Predicate::Op op, Type type);

struct Condition {
  std::vector<Predicate> predicates{};  ///< In postfix order. Not empty.
  std::vector<Value> values{};
};

/// An absent item is an empty one.
bool matches(const Condition& condition, const Item& item);

/// The top-level attributes that the condition reads, with repetitions. They refer to it.
std::vector<std::string_view> attributes_of(const Condition& condition);

/// Interprets a KeyConditionExpression or KeyConditions for a table or an index.
Result<KeyCondition> key_condition_of(const Condition& condition, const KeySchema& schema);

}  // namespace ouro::dynamodb
