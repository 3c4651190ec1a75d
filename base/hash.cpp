#include "base/hash.hpp"

#include "base/check.hpp"
#include "base/hash_avx2.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace ouro {
namespace {

/// XXH3 uses vector instructions only for inputs of more than 240 bytes.
bool suits_avx2([[maybe_unused]] std::string_view bytes) {
#if defined(__x86_64__)
  return bytes.size() > 240 && __builtin_cpu_supports("avx2");
#else
  return false;
#endif
}

}  // namespace

std::uint64_t hash64(std::string_view bytes, std::uint64_t seed) {
  if (suits_avx2(bytes)) return avx2::hash64(bytes.data(), bytes.size(), seed);
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

StreamHash::StreamHash(std::uint64_t seed) : state_(XXH3_createState()) {
  check(state_ != nullptr);
  XXH3_64bits_reset_withSeed(static_cast<XXH3_state_t*>(state_), seed);
}

StreamHash::~StreamHash() { XXH3_freeState(static_cast<XXH3_state_t*>(state_)); }

void StreamHash::add(std::string_view bytes) {
  if (suits_avx2(bytes)) return avx2::update_hash(state_, bytes.data(), bytes.size());
  XXH3_64bits_update(static_cast<XXH3_state_t*>(state_), bytes.data(), bytes.size());
}

std::uint64_t StreamHash::finish() const {
  return XXH3_64bits_digest(static_cast<const XXH3_state_t*>(state_));
}

}  // namespace ouro
