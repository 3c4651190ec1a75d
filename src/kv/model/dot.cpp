#include "kv/model/dot.hpp"

#include "base/coding.hpp"

namespace ouro::kv {

namespace {

void put_hex(char* at, std::uint32_t value) {
  // One digit to each byte, the most significant first, then all eight to text at once.
  std::uint64_t digits = value;
  digits = (digits | digits << 16) & 0x0000ffff0000ffff;
  digits = (digits | digits << 8) & 0x00ff00ff00ff00ff;
  digits = __builtin_bswap64((digits | digits << 4) & 0x0f0f0f0f0f0f0f0f);
  constexpr std::uint64_t ones = 0x0101010101010101;
  const std::uint64_t letters = (digits + 6 * ones) >> 4 & ones;
  store_fixed(at, digits + '0' * ones + ('a' - '0' - 10) * letters);
}

}  // namespace

std::string to_string(const Dot& dot) {
  std::string text(32, '0');
  put_hex(text.data(), to_integer(dot.actor.node));
  put_hex(text.data() + 8, dot.actor.boot);
  put_hex(text.data() + 16, static_cast<std::uint32_t>(dot.counter >> 32));
  put_hex(text.data() + 24, static_cast<std::uint32_t>(dot.counter));
  return text;
}

}  // namespace ouro::kv
