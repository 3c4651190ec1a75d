// Exact decimal numbers, as JSON writes them. No value passes through a double.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro {

/// A number with any number of digits, normalized so that 1, 1.0 and 10e-1 are the same value.
/// Parsing and comparing take linear time.
class Decimal {
 public:
  /// The longest written exponent that parse() accepts, without leading zeros.
  static constexpr std::size_t exponent_digits_max = 18;

  /// Zero.
  Decimal() = default;
  explicit Decimal(std::int64_t integer);

  /// Nothing unless `text` is exactly one JSON number, apart from leading zeros.
  static std::optional<Decimal> parse(std::string_view text);

  // The magnitude is 0.DIGITS times ten to the power of exponent().
  bool is_negative() const { return negative_; }
  /// The significant digits, of which the first and the last are not 0. Empty for zero.
  std::string_view digits() const { return digits_; }
  std::int64_t exponent() const { return exponent_; }

  /// The exact sum, or nothing if it has more than `digits_max` significant digits. The time
  /// depends on the numbers of digits, and not on the exponents.
  std::optional<Decimal> plus(const Decimal& other, std::size_t digits_max) const;

  /// A JSON number. It has an exponent only in place of more than 38 zeros.
  std::string text() const;

  bool operator==(const Decimal&) const = default;
  std::strong_ordering operator<=>(const Decimal& other) const;

 private:
  /// `digits` may begin and end with zeros.
  Decimal(bool negative, std::string digits, std::int64_t exponent);

  std::strong_ordering compare_magnitude(const Decimal& other) const;

  bool negative_ = false;
  std::string digits_;
  std::int64_t exponent_ = 0;
};

}  // namespace ouro
