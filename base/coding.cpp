#include "base/coding.hpp"

#include <algorithm>

namespace ouro {

void put_big64(std::string& out, std::uint64_t value) { put_fixed(out, __builtin_bswap64(value)); }

void put_big32(std::string& out, std::uint32_t value) { put_fixed(out, __builtin_bswap32(value)); }

void put_sized(std::string& out, std::string_view bytes) {
  put_varint(out, bytes.size());
  out.append(bytes);
}

std::uint64_t load_big64(const char* at) {
  return __builtin_bswap64(load_fixed<std::uint64_t>(at));
}

std::uint32_t load_big32(const char* at) {
  return __builtin_bswap32(load_fixed<std::uint32_t>(at));
}

std::uint64_t Reader::big64() {
  const std::string_view bytes = take(8);
  return bytes.empty() ? 0 : load_big64(bytes.data());
}

std::uint32_t Reader::big32() {
  const std::string_view bytes = take(4);
  return bytes.empty() ? 0 : load_big32(bytes.data());
}

std::uint64_t Reader::long_varint() {
  // Up to eight bytes without a branch on the length, which the CPU cannot predict.
  if (ok_ && rest_.size() >= sizeof(std::uint64_t)) {
    auto word = load_fixed<std::uint64_t>(rest_.data());
    if (const std::uint64_t ends = ~word & 0x8080808080808080; ends != 0) {
      rest_.remove_prefix(static_cast<std::size_t>(std::countr_zero(ends)) / 8 + 1);
      word &= ends ^ (ends - 1);
      word = (word & 0x007f007f007f007f) | (word & 0x7f007f007f007f00) >> 1;
      word = (word & 0x00003fff00003fff) | (word & 0x3fff00003fff0000) >> 2;
      return (word & 0x000000000fffffff) | (word & 0x0fffffff00000000) >> 4;
    }
  }
  const std::size_t size_max = ok_ ? std::min(rest_.size(), varint_size_max) : 0;
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < size_max; ++i) {
    const auto bits = static_cast<unsigned char>(rest_[i]);
    value |= static_cast<std::uint64_t>(bits & 0x7f) << (7 * i);
    if (bits >= 0x80) continue;
    if (i == varint_size_max - 1 && bits > 1) break;  // the tenth byte may hold one bit only
    rest_.remove_prefix(i + 1);
    return value;
  }
  ok_ = false;
  return 0;
}

}  // namespace ouro
