#include "kv/model/types/json_value.hpp"

#include "base/check.hpp"
#include "base/text.hpp"
#include "kv/model/index/json_tree.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// The characters that have an escape of two characters, and the letters of those escapes.
constexpr std::string_view escapable = "\"\\\b\f\n\r\t/";
constexpr std::string_view escape_letters = "\"\\bfnrt/";

void append_code_point(std::string& out, std::uint32_t code) {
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

/// Consumes the escape with which `text` begins, and returns its code point.
std::optional<std::uint32_t> take_escape(std::string_view& text) {
  if (text.size() < 2) return std::nullopt;
  if (const std::size_t index = escape_letters.find(text[1]); index != std::string_view::npos) {
    text.remove_prefix(2);
    return static_cast<unsigned char>(escapable[index]);
  }
  const std::optional<std::uint32_t> high = take_code_unit(text);
  if (!high || *high < 0xd800 || *high >= 0xe000) return high;
  const std::uint32_t low = take_code_unit(text).value_or(0);
  if (*high >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return std::nullopt;
  return 0x10000 + ((*high - 0xd800) << 10) + (low - 0xdc00);
}

// NOLINTBEGIN(misc-no-recursion): the depth is limited to json_nesting_max.
JsonValue copy_of_node(const JsonTree& tree, JsonTree::Node node) {
  JsonValue value;
  if (tree.is_object(node)) {
    tree.for_each_child(node, [&](JsonTree::Node member) {
      value.members.push_back({tree.name(member), copy_of_node(tree, member)});
    });
    std::ranges::sort(value.members, {}, &JsonMember::name);
  } else if (tree.is_array(node)) {
    value.text = "[";
    tree.for_each_child(node, [&](JsonTree::Node element) {
      if (value.text.size() > 1) value.text += ',';
      append_json(value.text, copy_of_node(tree, element));
    });
    value.text += ']';
  } else {
    value.text = tree.text(node);
  }
  return value;
}
// NOLINTEND(misc-no-recursion)

}  // namespace

Result<JsonValue> parse_json_value(std::string_view text) {
  JsonTree tree;
  if (!tree.parse(text)) return Error{ErrorCode::invalid_argument, tree.problem()};
  return copy_of_node(tree, JsonTree::root);
}

std::optional<std::string> parse_json_string(std::string_view quoted) {
  if (quoted.size() < 2 || quoted.front() != '"' || quoted.back() != '"') return std::nullopt;
  std::string decoded;
  for (std::string_view rest = quoted.substr(1, quoted.size() - 2); !rest.empty();) {
    const char c = rest.front();
    if (c == '"' || static_cast<unsigned char>(c) < 0x20) return std::nullopt;
    if (c != '\\') {
      decoded += c;
      rest.remove_prefix(1);
    } else if (const std::optional<std::uint32_t> code = take_escape(rest)) {
      append_code_point(decoded, *code);
    } else {
      return std::nullopt;
    }
  }
  return decoded;
}

std::string json_string_of(const JsonValue& value) {
  std::optional<std::string> characters = parse_json_string(value.text);
  check(characters.has_value());
  return *std::move(characters);
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the parser allows.
void append_json(std::string& out, const JsonValue& value) {
  if (!value.is_object()) {
    out += value.text;
    return;
  }
  out += '{';
  for (const JsonMember& member : value.members) {
    if (&member != value.members.data()) out += ',';
    append_json_string(out, member.name);
    out += ':';
    append_json(out, member.value);
  }
  out += '}';
}

void append_json_string(std::string& out, std::string_view text) {
  out += '"';
  while (true) {
    const auto* const special = std::find_if(text.begin(), text.end(), [](unsigned char byte) {
      return byte < 0x20 || byte == '"' || byte == '\\';
    });
    out.append(text.data(), static_cast<std::size_t>(special - text.begin()));
    if (special == text.end()) break;
    const char c = *special;
    text = {special + 1, text.end()};
    if (const std::size_t index = escapable.find(c); index != std::string_view::npos)
      out.append(1, '\\').append(1, escape_letters[index]);
    else
      out.append("\\u00").append(to_hex(std::string_view(&c, 1)));
  }
  out += '"';
}

}  // namespace ouro::kv
