#include "kv/model/dot.hpp"

namespace ouro::kv {

namespace {

void put_hex(char* at, std::uint64_t value, unsigned digits) {
  for (; digits > 0; value >>= 4) at[--digits] = "0123456789abcdef"[value & 15];
}

}  // namespace

std::string to_string(const Dot& dot) {
  std::string text(32, '0');
  put_hex(text.data(), to_integer(dot.actor.node), 8);
  put_hex(text.data() + 8, dot.actor.boot, 8);
  put_hex(text.data() + 16, dot.counter, 16);
  return text;
}

}  // namespace ouro::kv
