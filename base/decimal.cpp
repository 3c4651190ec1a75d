#include "base/decimal.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro {
namespace {

bool take_character(std::string_view& text, char c) {
  if (!text.starts_with(c)) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_digits(std::string_view& text) {
  const auto* const end = std::ranges::find_if(text, [](char c) { return c < '0' || c > '9'; });
  const std::string_view digits(text.begin(), end);
  text.remove_prefix(digits.size());
  return digits;
}

/// `text` is what follows the digits of a number, and is empty if there is no exponent.
std::optional<std::int64_t> parse_exponent(std::string_view text) {
  if (text.empty()) return 0;
  if (!take_character(text, 'e') && !take_character(text, 'E')) return std::nullopt;
  const bool negative = !take_character(text, '+') && take_character(text, '-');
  std::string_view digits = take_digits(text);
  if (digits.empty() || !text.empty()) return std::nullopt;
  digits.remove_prefix(std::min(digits.find_first_not_of('0'), digits.size()));
  if (digits.size() > Decimal::exponent_digits_max) return std::nullopt;
  std::int64_t exponent = 0;
  for (const char digit : digits) exponent = exponent * 10 + (digit - '0');
  return negative ? -exponent : exponent;
}

/// The digit of `number` that counts ten to the power of `power`.
int digit_at(const Decimal& number, std::int64_t power) {
  const std::int64_t index = number.exponent() - 1 - power;
  if (index < 0 || index >= std::ssize(number.digits())) return 0;
  return number.digits()[static_cast<std::size_t>(index)] - '0';
}

}  // namespace

Decimal::Decimal(std::int64_t integer) {
  std::string digits = std::to_string(integer).substr(integer < 0 ? 1 : 0);
  const std::int64_t exponent = std::ssize(digits);
  *this = Decimal(integer < 0, std::move(digits), exponent);
}

Decimal::Decimal(bool negative, std::string digits, std::int64_t exponent) {
  const std::size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return;
  digits.erase(digits.find_last_not_of('0') + 1).erase(0, first);
  negative_ = negative;
  digits_ = std::move(digits);
  exponent_ = exponent - static_cast<std::int64_t>(first);
}

std::optional<Decimal> Decimal::parse(std::string_view text) {
  const bool negative = take_character(text, '-');
  const std::string_view whole = take_digits(text);
  const bool has_point = take_character(text, '.');
  const std::string_view fraction = take_digits(text);
  const std::optional<std::int64_t> exponent = parse_exponent(text);
  if (whole.empty() || (has_point && fraction.empty()) || !exponent) return std::nullopt;
  return Decimal(negative, std::string(whole).append(fraction), *exponent + std::ssize(whole));
}

std::optional<Decimal> Decimal::plus(const Decimal& other, std::size_t digits_max) const {
  const bool is_larger = std::is_gteq(compare_magnitude(other));
  const Decimal& large = is_larger ? *this : other;
  const Decimal& small = is_larger ? other : *this;
  std::int64_t lowest = large.exponent_ - std::ssize(large.digits_);
  if (!small.digits_.empty()) {
    // Every position between the digits of the two is a significant digit of the sum.
    if (std::cmp_greater(lowest - small.exponent_, digits_max)) return std::nullopt;
    lowest = std::min(lowest, small.exponent_ - std::ssize(small.digits_));
  }
  const int sign = negative_ == other.negative_ ? 1 : -1;
  std::string digits;
  int carry = 0;
  for (std::int64_t power = lowest; power <= large.exponent_; ++power) {
    const int biased = 10 + digit_at(large, power) + sign * digit_at(small, power) + carry;
    digits += static_cast<char>('0' + biased % 10);
    carry = biased / 10 - 1;
  }
  check(carry == 0);
  std::ranges::reverse(digits);
  Decimal sum(large.negative_, std::move(digits), large.exponent_ + 1);
  if (sum.digits_.size() > digits_max) return std::nullopt;
  return sum;
}

std::string Decimal::text() const {
  constexpr std::int64_t zeros_max = 38;
  if (digits_.empty()) return "0";
  std::string text = digits_;
  const std::int64_t trailing_zeros = exponent_ - std::ssize(digits_);
  if (trailing_zeros > zeros_max || -exponent_ > zeros_max) {
    if (text.size() > 1) text.insert(1, 1, '.');
    text.append(1, 'e').append(std::to_string(exponent_ - 1));
  } else if (trailing_zeros >= 0) {
    text.append(static_cast<std::size_t>(trailing_zeros), '0');
  } else if (exponent_ > 0) {
    text.insert(static_cast<std::size_t>(exponent_), 1, '.');
  } else {
    text.insert(0, static_cast<std::size_t>(1 - exponent_), '0').insert(1, 1, '.');
  }
  if (negative_) text.insert(0, 1, '-');
  return text;
}

std::strong_ordering Decimal::operator<=>(const Decimal& other) const {
  if (negative_ != other.negative_) return other.negative_ <=> negative_;
  return negative_ ? other.compare_magnitude(*this) : compare_magnitude(other);
}

std::strong_ordering Decimal::compare_magnitude(const Decimal& other) const {
  if (!digits_.empty() && !other.digits_.empty() && exponent_ != other.exponent_)
    return exponent_ <=> other.exponent_;
  return digits_ <=> other.digits_;
}

}  // namespace ouro
