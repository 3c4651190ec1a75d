#include "json/json_string.hpp"

#include "base/check.hpp"
#include "base/text.hpp"
#include "json/plain_run.hpp"

#include <array>
#include <cstddef>
#include <utility>

namespace ouro {
namespace {

/// The characters that have an escape of two characters, and the letters of those escapes.
constexpr std::string_view escapable = "\"\\\b\f\n\r\t/";
constexpr std::string_view escape_letters = "\"\\bfnrt/";

void append_code_point(std::string& out, std::uint32_t code) {
  if (code < 0x80) return out.push_back(static_cast<char>(code));
  constexpr std::array<std::uint32_t, 4> leads = {0x00, 0xc0, 0xe0, 0xf0};
  unsigned followers = 0;
  for (const std::uint32_t first : {0x80U, 0x800U, 0x10000U}) followers += code >= first ? 1 : 0;
  out.push_back(static_cast<char>(leads.at(followers) | code >> (6 * followers)));
  while (followers-- > 0) out.push_back(static_cast<char>(0x80 | (code >> (6 * followers) & 0x3f)));
}

/// Consumes "\u" and four hexadecimal digits.
std::optional<std::uint32_t> take_code_unit(std::string_view& text) {
  constexpr std::size_t size = 6;
  if (text.size() < size || !text.starts_with("\\u")) return std::nullopt;
  const std::string_view digits = text.substr(2, size - 2);
  text.remove_prefix(size);
  return parse_integer<std::uint32_t>(digits, 16);
}

/// Moves the first bytes of `text` to `out`, up to one that needs an escape. False if there is
/// none.
bool copy_plain_run(std::string_view& text, std::string& out) {
  const char* const end = end_of_plain_run(text.data(), text.data() + text.size());
  const auto size = static_cast<std::size_t>(end - text.data());
  out.append(text.data(), size);
  text.remove_prefix(size);
  return !text.empty();
}

}  // namespace

std::optional<std::uint32_t> take_json_escape(std::string_view& text) {
  if (text.size() < 2) return std::nullopt;
  // Most escapes are the quotes of JSON within JSON.
  const std::size_t index = text[1] == '"' ? 0 : escape_letters.find(text[1]);
  if (index != std::string_view::npos) {
    text.remove_prefix(2);
    return static_cast<unsigned char>(escapable[index]);
  }
  const std::optional<std::uint32_t> high = take_code_unit(text);
  if (!high || *high < 0xd800 || *high >= 0xe000) return high;
  const std::uint32_t low = take_code_unit(text).value_or(0);
  if (*high >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return std::nullopt;
  return 0x10000 + ((*high - 0xd800) << 10) + (low - 0xdc00);
}

std::optional<std::string> parse_json_string(std::string_view quoted) {
  if (quoted.size() < 2 || quoted.front() != '"' || quoted.back() != '"') return std::nullopt;
  std::string_view rest = quoted.substr(1, quoted.size() - 2);
  std::string decoded;
  decoded.reserve(rest.size());
  while (copy_plain_run(rest, decoded)) {
    if (rest.front() != '\\') return std::nullopt;
    const std::optional<std::uint32_t> code = take_json_escape(rest);
    if (!code) return std::nullopt;
    append_code_point(decoded, *code);
  }
  return decoded;
}

std::string_view json_characters(std::string_view quoted, std::string& buffer) {
  if (!quoted.contains('\\')) return quoted.substr(1, quoted.size() - 2);
  std::optional<std::string> decoded = parse_json_string(quoted);
  check(decoded.has_value());
  buffer = *std::move(decoded);
  return buffer;
}

[[gnu::flatten]] void append_json_string(std::string& out, std::string_view text) {
  constexpr std::string_view hex_digits = "0123456789abcdef";
  out += '"';
  for (; copy_plain_run(text, out); text.remove_prefix(1)) {
    out += '\\';
    const std::size_t index = text.front() == '"' ? 0 : escapable.find(text.front());
    if (index != std::string_view::npos) {
      out += escape_letters[index];
    } else {
      out += text.front() < 0x10 ? "u000" : "u001";
      out += hex_digits[static_cast<unsigned char>(text.front()) & 15U];
    }
  }
  out += '"';
}

}  // namespace ouro
