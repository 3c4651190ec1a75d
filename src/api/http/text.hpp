// How do numbers look in a header field or a JSON document, and which texts are they? (Times:
// runtime/time_text.hpp.)
#pragma once

#include "runtime/time_text.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// 16 lower-case hexadecimal digits.
std::string hex16(std::uint64_t value);

/// "10.0.0.1:7070", "[::1]:7070"
std::string address_text(const std::string& host, std::uint16_t port);

/// True for well-formed UTF-8 (no overlong forms, no surrogates, nothing above U+10FFFF).
bool is_utf8(std::string_view bytes);

/// A decimal number without sign of at most 9 digits, or nothing.
std::optional<unsigned> parse_number(std::string_view text);

/// Without the blanks and tabs around it.
std::string_view trimmed(std::string_view text);

/// Cuts the part before the next `separator` off `list`, and gives it trimmed.
std::string_view next_item(std::string_view& list, char separator = ',');

/// Compares field names and the like: ASCII letters in any case.
bool same_ignoring_case(std::string_view a, std::string_view b);

}  // namespace ouro::api
