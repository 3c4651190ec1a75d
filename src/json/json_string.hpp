// Decodes and encodes JSON strings (RFC 8259, section 7).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro {

/// Consumes the escape with which `text` begins, and returns its code point. Nothing for an unknown
/// escape or an unpaired surrogate.
std::optional<std::uint32_t> take_json_escape(std::string_view& text);

/// The characters of a JSON string in UTF-8, which is given with its quotes; nothing if it is
/// malformed.
std::optional<std::string> parse_json_string(std::string_view quoted);

/// The characters of a valid JSON string, which is given with its quotes. The result refers to
/// `quoted` or, if that has escapes, to `buffer`.
std::string_view json_characters(std::string_view quoted, std::string& buffer);

/// Appends `text`, which is UTF-8, in quotes and with the escapes that JSON requires.
void append_json_string(std::string& out, std::string_view text);

}  // namespace ouro
