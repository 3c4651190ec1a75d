#include "strong/model/numbers.hpp"

#include "base/decimal.hpp"
#include "base/text.hpp"

#include <cstdint>

namespace ouro::strong {
namespace {

constexpr const char* decimal_range =
    "at most 38 significant digits, and a magnitude from 1e-130 to below 1e126";

bool is_in_decimal_range(const Decimal& number) {
  return number.digits().size() <= decimal_digits_max && number.exponent() > -130 &&
         number.exponent() <= 126;
}

Failure number_expected(std::string_view stored, const std::string& field) {
  const std::string subject = field.empty() ? "the stored value" : "the field " + field;
  return Failure{FailureCode::not_a_number,
                 subject + (Decimal::parse(stored) ? R"( is not a 64-bit integer; use "decimal")"
                                                   : " is not a number")};
}

}  // namespace

bool is_decimal(const Operation& operation) {
  return operation.kind == Operation::Kind::add && !operation.value.view().empty();
}

bool is_decimal(const Compare& compare) {
  return compare.target == Compare::Target::number && !compare.value.view().empty();
}

std::optional<Failure> check_decimal(const Operation& operation) {
  if (!is_decimal(operation)) return std::nullopt;
  const std::optional<Decimal> addend = Decimal::parse(operation.value.view());
  if (addend && is_in_decimal_range(*addend)) return std::nullopt;
  return Failure{FailureCode::invalid_argument,
                 std::string("a decimal add needs a number such as -10.5, with ") + decimal_range};
}

std::optional<Failure> check_decimal(const Compare& compare) {
  if (!is_decimal(compare) || Decimal::parse(compare.value.view())) return std::nullopt;
  return Failure{FailureCode::invalid_argument, "a decimal compare needs a number such as -10.5"};
}

Outcome<std::string> add_number(std::string_view stored, const Operation& add) {
  if (is_decimal(add)) {
    const std::optional<Decimal> number = Decimal::parse(stored);
    const std::optional<Decimal> addend = Decimal::parse(add.value.view());
    if (!number || !addend) return check_decimal(add).value_or(number_expected(stored, add.field));
    const std::optional<Decimal> sum = number->plus(*addend, decimal_digits_max);
    if (sum && is_in_decimal_range(*sum)) return sum->text();
    return Failure{FailureCode::overflow, std::string("the exact sum must have ") + decimal_range};
  }
  const std::optional<std::int64_t> number = parse_integer<std::int64_t>(stored);
  if (!number) return number_expected(stored, add.field);
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*number, add.by, &sum))
    return Failure{FailureCode::overflow, "the sum does not fit into a 64-bit integer"};
  return std::to_string(sum);
}

Outcome<std::strong_ordering> compare_number(std::string_view stored, const Compare& compare) {
  if (is_decimal(compare)) {
    const std::optional<Decimal> number = Decimal::parse(stored);
    const std::optional<Decimal> operand = Decimal::parse(compare.value.view());
    if (number && operand) return *number <=> *operand;
  } else if (const std::optional<std::int64_t> number = parse_integer<std::int64_t>(stored)) {
    return *number <=> compare.number;
  }
  return check_decimal(compare).value_or(number_expected(stored, compare.field));
}

}  // namespace ouro::strong
