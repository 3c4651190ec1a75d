#include "dynamodb/condition.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>

namespace ouro::dynamodb {
namespace {

/// The function size(). DynamoDB measures a string in UTF-16 code units.
std::optional<std::size_t> length_of(const Value& value) {
  if (value.type == Type::number || value.type == Type::boolean || value.type == Type::null)
    return std::nullopt;
  if (value.type != Type::string)
    return value.bytes.size() + value.elements.size() + value.attributes.size();
  std::size_t units = 0;
  for (const char c : value.bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0) != 0x80) units += byte >= 0xf0 ? 2 : 1;
  }
  return units;
}

bool are_byte_strings(const Value& a, const Value& b) {
  return a.type == b.type && (a.type == Type::string || a.type == Type::binary);
}

bool has_part(const Value& whole, const Value& part) {
  // Unlike std::string::find, memmem takes linear time.
  if (are_byte_strings(whole, part))
    return memmem(whole.bytes.data(), whole.bytes.size(), part.bytes.data(), part.bytes.size()) !=
           nullptr;
  return std::ranges::find(whole.elements, part) != whole.elements.end();
}

/// Null stands for an absent operand.
bool relates(Predicate::Op op, const Value* a, const Value* b) {
  using enum Predicate::Op;
  if (a == nullptr || b == nullptr) return op == not_equal;
  switch (op) {
    case equal:
      return *a == *b;
    case not_equal:
      return *a != *b;
    case less:
      return std::is_lt(compare(*a, *b));
    case less_equal:
      return std::is_lteq(compare(*a, *b));
    case greater:
      return std::is_gt(compare(*a, *b));
    case greater_equal:
      return std::is_gteq(compare(*a, *b));
    case has_type:
      return b->type == Type::string && name(a->type) == b->bytes;
    case begins_with:
      return are_byte_strings(*a, *b) && a->bytes.starts_with(b->bytes);
    default:
      check(op == contains);
      return has_part(*a, *b);
  }
}

bool holds(const Predicate& predicate, const std::vector<Value>& values, const Item& item) {
  using enum Predicate::Op;
  std::array<Value, 2> lengths;  // of the first operand, and of the current other one
  const auto value_at = [&](std::size_t at) -> const Value* {
    const Operand& operand = predicate.operands[at];
    const Value* const value =
        operand.path.empty() ? &values[operand.value] : resolve(item, operand.path);
    if (!operand.size || value == nullptr) return value;
    const std::optional<std::size_t> length = length_of(*value);
    if (!length) return nullptr;
    return &(lengths[at == 0 ? 0 : 1] = Value(Type::number, std::to_string(*length)));
  };
  const Value* const first = value_at(0);
  if (predicate.op == exists) return first != nullptr;
  if (predicate.op == not_exists) return first == nullptr;
  if (predicate.op == between)
    return relates(greater_equal, first, value_at(1)) && relates(less_equal, first, value_at(2));
  if (predicate.op != in) return relates(predicate.op, first, value_at(1));
  for (std::size_t at = 1; at < predicate.operands.size(); ++at)
    if (relates(equal, first, value_at(at))) return true;
  return false;
}

}  // namespace

std::string_view name(Predicate::Op op) {
  static constexpr std::array names = {"=",
                                       "<>",
                                       "<",
                                       "<=",
                                       ">",
                                       ">=",
                                       "BETWEEN",
                                       "IN",
                                       "attribute_exists",
                                       "attribute_not_exists",
                                       "attribute_type",
                                       "begins_with",
                                       "contains",
                                       "NOT",
                                       "AND",
                                       "OR"};
  return names.at(static_cast<std::size_t>(op));
}

bool takes_operands(Predicate::Op op, std::size_t count) {
  using enum Predicate::Op;
  if (op >= negation) return count == 0;
  if (op == exists || op == not_exists) return count == 1;
  if (op == in) return count >= 2 && count <= 1 + in_operands_max;
  return count == (op == between ? 3U : 2U);
}

bool takes_constant(Predicate::Op op, Type type) {
  using enum Predicate::Op;
  if (op >= less && op <= between) return is_ordered(type);
  if (op == has_type) return type == Type::string;
  return op != begins_with || type == Type::string || type == Type::binary;
}

bool matches(const Condition& condition, const Item& item) {
  std::vector<bool> results;
  for (const Predicate& predicate : condition.predicates) {
    if (!predicate.operands.empty()) {
      results.push_back(holds(predicate, condition.values, item));
    } else if (predicate.op == Predicate::Op::negation) {
      results.back().flip();
    } else {
      const bool right = results.back();
      results.pop_back();
      const bool left = results.back();
      results.back() = predicate.op == Predicate::Op::conjunction ? left && right : left || right;
    }
  }
  check(results.size() == 1);
  return results.back();
}

std::vector<std::string_view> attributes_of(const Condition& condition) {
  std::vector<std::string_view> attributes;
  for (const Predicate& predicate : condition.predicates)
    for (const Operand& operand : predicate.operands)
      if (!operand.path.empty()) attributes.emplace_back(root_of(operand.path));
  return attributes;
}

}  // namespace ouro::dynamodb
