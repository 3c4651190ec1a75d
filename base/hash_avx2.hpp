// XXH3 compiled for AVX2, which hashes long inputs about twice as fast, with the same results.
// Only base/hash.cpp calls these, and only on a processor that has AVX2.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ouro::avx2 {

std::uint64_t hash64(const char* bytes, std::size_t size, std::uint64_t seed);

/// `state` is an XXH3_state_t.
void update_hash(void* state, const char* bytes, std::size_t size);

}  // namespace ouro::avx2
