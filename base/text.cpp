#include "base/text.hpp"

#include <array>
#include <cstring>
#include <format>
#include <utility>

namespace ouro {
namespace {

constexpr std::string_view lower_hex_digits = "0123456789abcdef";

/// Bytes that follow `lead` in a UTF-8 sequence, or -1.
int utf8_followers(unsigned char lead) {
  if (lead < 0x80) return 0;
  if (lead >= 0xc2 && lead <= 0xdf) return 1;
  if (lead >= 0xe0 && lead <= 0xef) return 2;
  if (lead >= 0xf0 && lead <= 0xf4) return 3;
  return -1;
}

/// The least and the greatest byte that may come second after `lead`.
std::pair<unsigned char, unsigned char> second_range(unsigned char lead) {
  if (lead == 0xe0) return {0xa0, 0xbf};
  if (lead == 0xed) return {0x80, 0x9f};
  if (lead == 0xf0) return {0x90, 0xbf};
  if (lead == 0xf4) return {0x80, 0x8f};
  return {0x80, 0xbf};
}

/// Bytes that are tested together, because most text is ASCII.
constexpr std::size_t ascii_step = 32;

bool is_ascii_step(std::string_view bytes, std::size_t at) {
  std::array<std::uint64_t, ascii_step / sizeof(std::uint64_t)> words{};
  if (bytes.size() - at < ascii_step) return false;
  std::memcpy(words.data(), bytes.data() + at, ascii_step);
  return ((words[0] | words[1] | words[2] | words[3]) & 0x8080808080808080) == 0;
}

}  // namespace

bool is_utf8(std::string_view bytes) {
  for (std::size_t i = 0; i < bytes.size();) {
    if (is_ascii_step(bytes, i)) {
      i += ascii_step;
      continue;
    }
    const auto lead = static_cast<unsigned char>(bytes[i++]);
    const int count = utf8_followers(lead);
    if (count < 0 || bytes.size() - i < static_cast<std::size_t>(count)) return false;
    auto [least, greatest] = second_range(lead);
    for (int k = 0; k < count; ++k, ++i) {
      const auto byte = static_cast<unsigned char>(bytes[i]);
      if (byte < least || byte > greatest) return false;
      least = 0x80, greatest = 0xbf;
    }
  }
  return true;
}

std::string to_hex(std::string_view bytes) {
  std::string text;
  text.reserve(2 * bytes.size());
  for (const char c : bytes) {
    text += lower_hex_digits[static_cast<unsigned char>(c) / 16];
    text += lower_hex_digits[static_cast<unsigned char>(c) % 16];
  }
  return text;
}

std::string to_hex(std::uint64_t number) { return std::format("{:016x}", number); }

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
