#include "api/keys/new_key.hpp"

#include "api/http/text.hpp"
#include "base/coding.hpp"

namespace ouro::api {
namespace {

std::string uuid_text(std::uint64_t high, std::uint64_t low) {
  std::string text = hex16(high) + hex16(low);
  for (const std::size_t dash : {8u, 13u, 18u, 23u}) text.insert(dash, 1, '-');
  return text;
}

}  // namespace

std::string new_key(WallTime now, Random& random) {
  constexpr std::uint64_t version = 7, variant = 2;
  const std::uint64_t milliseconds = now / 1000;
  const std::uint64_t high = milliseconds << 16 | version << 12 | random.next() >> 52;
  const std::uint64_t low = variant << 62 | random.next() >> 2;
  return uuid_text(high, low);
}

std::string key_from_digest(std::string_view sha256) {
  constexpr std::uint64_t version = 8, variant = 2;
  Reader reader(sha256);
  const std::uint64_t high = (reader.big64() & ~std::uint64_t{0xf000}) | version << 12;
  const std::uint64_t low = (reader.big64() & (~std::uint64_t{0} >> 2)) | variant << 62;
  return uuid_text(high, low);
}

}  // namespace ouro::api
