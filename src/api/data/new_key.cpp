#include "api/data/new_key.hpp"

#include "api/http/text.hpp"

namespace ouro::api {

std::string new_key(WallTime now, Random& random) {
  constexpr std::uint64_t version = 7, variant = 2;
  const std::uint64_t milliseconds = now / 1000;
  const std::uint64_t high = milliseconds << 16 | version << 12 | random.next() >> 52;
  const std::uint64_t low = variant << 62 | random.next() >> 2;
  std::string text = hex16(high) + hex16(low);
  for (const std::size_t dash : {8u, 13u, 18u, 23u}) text.insert(dash, 1, '-');
  return text;
}

}  // namespace ouro::api
