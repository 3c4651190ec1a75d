#include "base/text.hpp"

namespace ouro {
namespace {

constexpr std::string_view lower_hex_digits = "0123456789abcdef";

}  // namespace

std::string to_hex(std::string_view bytes) {
  std::string text;
  text.reserve(2 * bytes.size());
  for (const char c : bytes) {
    text += lower_hex_digits[static_cast<unsigned char>(c) / 16];
    text += lower_hex_digits[static_cast<unsigned char>(c) % 16];
  }
  return text;
}

std::optional<std::string> from_hex(std::string_view digits) {
  if (digits.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  bytes.reserve(digits.size() / 2);  // growing would leave copies of a secret in freed memory
  for (; !digits.empty(); digits.remove_prefix(2)) {
    const auto byte = parse_integer<std::uint8_t>(digits.substr(0, 2), 16);
    if (!byte) return std::nullopt;
    bytes += static_cast<char>(*byte);
  }
  return bytes;
}

// Examines every character, because `text` may be a secret.
bool is_lower_hex(std::string_view text) {
  bool all = true;
  for (const char c : text) all &= (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
  return all;
}

}  // namespace ouro
