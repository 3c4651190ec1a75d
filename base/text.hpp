// Conversions between text and numbers or bytes. They do not depend on the locale.
#pragma once

#include <charconv>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace ouro {

/// The integer that the whole of `text` spells. Nothing if `text` is empty, has any other
/// character (a space, "+", "0x", or "-" for an unsigned type) or is out of range.
template <std::integral Integer>
std::optional<Integer> parse_integer(std::string_view text, int base = 10) {
  Integer value{};
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value, base);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

/// True for well-formed UTF-8 (no overlong forms, no surrogates, nothing above U+10FFFF).
bool is_utf8(std::string_view bytes);

/// Two lower-case hexadecimal digits for each byte.
std::string to_hex(std::string_view bytes);

/// Sixteen lower-case hexadecimal digits.
std::string to_hex(std::uint64_t number);

/// The inverse of to_hex(); accepts both cases. Nothing for an odd length or another character.
std::optional<std::string> from_hex(std::string_view digits);

/// Whether `text` consists of the digits that to_hex() writes. True for an empty text.
bool is_lower_hex(std::string_view text);

}  // namespace ouro
