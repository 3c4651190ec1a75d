#include "api/http/text.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace ouro::api {
namespace {

/// Bytes that follow `lead` in a UTF-8 sequence, or -1.
int followers(unsigned char lead) {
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

/// So many bytes are looked at together, for most text is ASCII.
constexpr std::size_t ascii_step = 32;

bool is_ascii_step(std::string_view bytes, std::size_t at) {
  std::array<std::uint64_t, ascii_step / sizeof(std::uint64_t)> words{};
  if (bytes.size() - at < ascii_step) return false;
  std::memcpy(words.data(), bytes.data() + at, ascii_step);
  return ((words[0] | words[1] | words[2] | words[3]) & 0x8080808080808080) == 0;
}

}  // namespace

std::string hex16(std::uint64_t value) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(16, '0');
  for (std::size_t i = 16; i-- > 0; value >>= 4) text[i] = digits[value & 15];
  return text;
}

std::string address_text(const std::string& host, std::uint16_t port) {
  const bool is_ipv6 = host.find(':') != host.npos;
  return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

bool is_utf8(std::string_view bytes) {
  for (std::size_t i = 0; i < bytes.size();) {
    if (is_ascii_step(bytes, i)) {
      i += ascii_step;
      continue;
    }
    const auto lead = static_cast<unsigned char>(bytes[i++]);
    const int count = followers(lead);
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

std::optional<unsigned> parse_number(std::string_view text) {
  if (text.empty() || text.size() > 9) return std::nullopt;
  unsigned value = 0;
  for (const char c : text) {
    if (c < '0' || c > '9') return std::nullopt;
    value = value * 10 + static_cast<unsigned>(c - '0');
  }
  return value;
}

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t')) text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t')) text.remove_suffix(1);
  return text;
}

std::string_view next_item(std::string_view& list, char separator) {
  const std::size_t end = list.find(separator);
  const std::string_view item = list.substr(0, end);
  list.remove_prefix(end == list.npos ? list.size() : end + 1);
  return trimmed(item);
}

}  // namespace ouro::api
