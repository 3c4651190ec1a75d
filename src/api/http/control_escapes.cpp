#include "api/http/control_escapes.hpp"

#include "api/http/text.hpp"
#include "base/shell_words.hpp"

#include <fmt/format.h>

#include <cstdint>

namespace ouro::api {
namespace {

/// The size of the UTF-8 character at the start of `text`, or 0 if there is none.
std::size_t character_size(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return 1;
  const std::size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  return size <= text.size() && is_utf8(text.substr(0, size)) ? size : 0;
}

std::uint32_t code_point(std::string_view character) {
  std::uint32_t point = static_cast<unsigned char>(character.front());
  if (character.size() > 1) point &= 0x7fU >> character.size();
  for (const char c : character.substr(1))
    point = point << 6 | (static_cast<unsigned char>(c) & 0x3fU);
  return point;
}

}  // namespace

std::string escape_controls(std::string_view text, std::string_view kept) {
  constexpr std::string_view named = "\n\r\t", names = "nrt";
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    if (const std::size_t printable = printable_size(text); printable > 0) {
      out += text.substr(0, printable);
      text.remove_prefix(printable);
      continue;
    }
    const std::size_t size = character_size(text);
    const std::string_view character = text.substr(0, size == 0 ? 1 : size);
    text.remove_prefix(character.size());
    const std::uint32_t point = code_point(character);
    if (kept.contains(character))
      out += character;
    else if (named.contains(character))
      out.append(1, '\\').append(1, names[named.find(character)]);
    else if (point < 0x20 || size == 0)
      out += fmt::format("\\x{:02x}", point);
    else
      out += fmt::format("\\u{:04x}", point);
  }
  return out;
}

}  // namespace ouro::api
