#include "dynamodb/number.hpp"

#include "base/check.hpp"
#include "base/decimal.hpp"
#include "base/text.hpp"
#include "dynamodb/json.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ouro::dynamodb {
namespace {

constexpr std::size_t significant_digits_max = 38;
// Of Decimal::exponent(), which is one more than that of scientific notation.
constexpr std::int64_t exponent_min = -129, exponent_max = 126;
constexpr std::int64_t canonical_zeros_max = 12;

/// The common case, which is canonical as it is.
bool is_small_natural(std::string_view text) {
  return !text.empty() && std::ssize(text) <= canonical_zeros_max + 1 && text.front() != '0' &&
         std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

Decimal decimal_of(std::string_view canonical) {
  std::optional<Decimal> number = Decimal::parse(canonical);
  check(number.has_value());
  return *std::move(number);
}

/// Removes a plus sign, and supplies the digit that one side of the point may lack.
std::string in_json_syntax(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  std::string json(text);
  const std::size_t point = json.find('.');
  if (point == std::string::npos) return json;
  const auto is_digit = [&json](std::size_t at) { return json[at] >= '0' && json[at] <= '9'; };
  const bool before = point > 0 && is_digit(point - 1), after = is_digit(point + 1);
  if (before != after) json.insert(before ? point + 1 : point, 1, '0');
  return json;
}

/// The zeros between the significant digits and the point. Negative if the point is among those.
std::int64_t padding_zeros(const Decimal& number) {
  return std::max(number.exponent() - std::ssize(number.digits()), -number.exponent());
}

Error too_precise() {
  return validation_error("Attempting to store more than 38 significant digits in a Number");
}

Result<std::string> canonical_text(const Decimal& number) {
  if (number.digits().size() > significant_digits_max) return too_precise();
  if (number.exponent() > exponent_max)
    return validation_error(
        "Number overflow. Attempting to store a number with magnitude larger than supported range");
  if (number.exponent() < exponent_min)
    return validation_error(
        "Number underflow. Attempting to store a number with magnitude smaller than supported "
        "range");
  if (padding_zeros(number) <= canonical_zeros_max) return number.text();
  return fmt::format("{}{}e{}", number.is_negative() ? "-" : "", number.digits(),
                     number.exponent() - std::ssize(number.digits()));
}

}  // namespace

Result<std::string> canonical_number(std::string_view text) {
  if (is_small_natural(text)) return std::string(text);
  if (const std::optional<Decimal> number = Decimal::parse(in_json_syntax(text)))
    return canonical_text(*number);
  std::string message = "The parameter cannot be converted to a numeric value";
  if (!text.empty()) message.append(": ").append(excerpt(text));
  return validation_error(std::move(message));
}

Result<std::string> add_numbers(std::string_view a, std::string_view b) {
  const std::optional<Decimal> sum = decimal_of(a).plus(decimal_of(b), significant_digits_max);
  if (!sum) return too_precise();
  return canonical_text(*sum);
}

Result<std::string> subtract_numbers(std::string_view a, std::string_view b) {
  if (b.starts_with('-')) return add_numbers(a, b.substr(1));
  return add_numbers(a, std::string(1, '-').append(b));
}

std::strong_ordering compare_numbers(std::string_view a, std::string_view b) {
  if (!is_small_natural(a) || !is_small_natural(b)) return decimal_of(a) <=> decimal_of(b);
  return a.size() == b.size() ? a <=> b : a.size() <=> b.size();
}

std::size_t size_of_number(std::string_view number) {
  std::size_t digits = 0, significant = 0;
  for (const char c : number) {
    if (c == 'e') break;
    if (c > '0') significant = ++digits;
    if (c == '0' && digits > 0) ++digits;
  }
  return (significant + 1) / 2 + 1;
}

void append_plain_number(std::string& out, std::string_view number) {
  if (!number.contains('e')) {
    out += number;
    return;
  }
  const Decimal decimal = decimal_of(number);
  const auto zeros = static_cast<std::size_t>(padding_zeros(decimal));
  if (decimal.is_negative()) out += '-';
  if (decimal.exponent() > 0)
    out.append(decimal.digits()).append(zeros, '0');
  else
    out.append("0.").append(zeros, '0').append(decimal.digits());
}

std::string sortable_number(std::string_view number) {
  const Decimal decimal = decimal_of(number);
  if (decimal.digits().empty()) return "2";
  static_assert(exponent_max - exponent_min == 255);
  const bool negative = decimal.is_negative();
  const auto exponent = static_cast<char>(negative ? exponent_max - decimal.exponent()
                                                   : decimal.exponent() - exponent_min);
  std::string text(1, negative ? '1' : '3');
  text += to_hex({&exponent, 1});
  for (const char digit : decimal.digits())
    text += negative ? static_cast<char>('9' - (digit - '0')) : digit;
  if (negative) text += '~';
  return text;
}

std::optional<std::string> number_from_sortable(std::string_view text) {
  constexpr std::size_t head_size = 3;  // the sign and the exponent
  if (text == "2") return "0";
  if (text.size() <= head_size) return std::nullopt;
  const auto biased = parse_integer<std::uint8_t>(text.substr(1, 2), 16);
  if (!biased) return std::nullopt;
  const bool negative = text.front() == '1';
  std::string digits(text.substr(head_size));
  if (negative) {
    digits.pop_back();
    for (char& digit : digits) digit = static_cast<char>('9' - (digit - '0'));
  }
  const std::int64_t exponent = negative ? exponent_max - *biased : exponent_min + *biased;
  Result<std::string> number =
      canonical_number(fmt::format("{}0.{}e{}", negative ? "-" : "", digits, exponent));
  if (!number || sortable_number(*number) != text) return std::nullopt;
  return *std::move(number);
}

}  // namespace ouro::dynamodb
