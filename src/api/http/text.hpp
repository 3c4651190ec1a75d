// How do numbers look in a header field or a JSON document, and which texts are they? (Times:
// runtime/time_text.hpp.)
#pragma once

#include "base/address_text.hpp"
#include "base/text.hpp"

#include "runtime/time_text.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// 16 lower-case hexadecimal digits.
inline std::string hex16(std::uint64_t value) { return to_hex(value); }

using ouro::address_text;
using ouro::is_utf8;

/// A decimal number without sign of at most 9 digits, or nothing.
std::optional<unsigned> parse_number(std::string_view text);

/// Without the blanks and tabs around it.
std::string_view trimmed(std::string_view text);

/// Cuts the part before the next `separator` off `list`, and gives it trimmed.
std::string_view next_item(std::string_view& list, char separator = ',');

/// Compares field names and the like: ASCII letters in any case.
inline bool same_ignoring_case(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  for (std::size_t i = 0; i < a.size(); ++i)
    if (a[i] != b[i] && lower(a[i]) != lower(b[i])) return false;
  return true;
}

/// The digits of a number, without an allocation.
class Decimal {
 public:
  explicit Decimal(std::uint64_t number) {
    do digits_[--begin_] = static_cast<char>('0' + number % 10);
    while ((number /= 10) != 0);
  }
  explicit operator std::string_view() const { return {&digits_[begin_], digits_.size() - begin_}; }

 private:
  std::array<char, 20> digits_{};
  std::size_t begin_ = digits_.size();
};

}  // namespace ouro::api
