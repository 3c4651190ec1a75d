#include "cli/terminal_text.hpp"

#include "api/http/text.hpp"

#include <fmt/format.h>

#include <cstdint>

namespace ouro::cli {
namespace {

/// The size of the UTF-8 character at the start of `text`, or 0 if there is none.
std::size_t character_size(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return 1;
  const std::size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  return size <= text.size() && api::is_utf8(text.substr(0, size)) ? size : 0;
}

std::uint32_t code_point(std::string_view character) {
  std::uint32_t point = static_cast<unsigned char>(character.front());
  if (character.size() > 1) point &= 0x7fU >> character.size();
  for (const char c : character.substr(1))
    point = point << 6 | (static_cast<unsigned char>(c) & 0x3fU);
  return point;
}

bool controls_display(std::uint32_t point) {
  return (point >= 0x7f && point <= 0x9f) || (point >= 0x2028 && point <= 0x202e) ||
         (point >= 0x2066 && point <= 0x2069);
}

std::string escape_all_but(std::string_view text, std::string_view kept) {
  constexpr std::string_view named = "\n\r\t", names = "nrt";
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::size_t size = character_size(text);
    const std::string_view character = text.substr(0, size == 0 ? 1 : size);
    text.remove_prefix(character.size());
    const std::uint32_t point = code_point(character);
    const bool is_control = point < 0x20 && kept.find(character) == kept.npos;
    if (is_control && named.find(character) != named.npos)
      out.append(1, '\\').append(1, names[named.find(character)]);
    else if (is_control || size == 0)
      out += fmt::format("\\x{:02x}", point);
    else if (controls_display(point))
      out += fmt::format("\\u{:04x}", point);
    else
      out += character;
  }
  return out;
}

}  // namespace

std::string escaped(std::string_view text) { return escape_all_but(text, ""); }

std::string escaped_lines(std::string_view text) { return escape_all_but(text, "\n\t"); }

}  // namespace ouro::cli
