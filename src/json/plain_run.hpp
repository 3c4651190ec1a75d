// Finds the end of the bytes that stand for themselves in a JSON string, many bytes at a time.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace ouro {

/// The first quote, backslash or control character from `at` on, or `end`. With `AsciiOnly`, a byte
/// beyond ASCII also ends the run.
template <bool AsciiOnly = false>
[[gnu::always_inline]] inline const char* end_of_plain_run(const char* at, const char* end) {
#ifdef __SSE2__
  for (__m128i bytes{}; end - at >= std::ptrdiff_t{sizeof bytes}; at += sizeof bytes) {
    std::memcpy(&bytes, at, sizeof bytes);
    const __m128i low =
        AsciiOnly ? _mm_cmplt_epi8(bytes, _mm_set1_epi8(0x20))  // compares signed bytes
                  : _mm_cmpeq_epi8(_mm_subs_epu8(bytes, _mm_set1_epi8(0x1f)), _mm_setzero_si128());
    const __m128i quoted = _mm_or_si128(_mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')),
                                        _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')));
    const auto found = static_cast<unsigned>(_mm_movemask_epi8(_mm_or_si128(low, quoted)));
    if (found != 0) return at + std::countr_zero(found);
  }
#endif
  static_assert(std::endian::native == std::endian::little);
  constexpr std::uint64_t ones = 0x0101010101010101, high_bits = 0x80 * ones;
  for (std::uint64_t word = 0; end - at >= std::ptrdiff_t{sizeof word}; at += sizeof word) {
    std::memcpy(&word, at, sizeof word);
    // A subtraction sets the high bit of a byte that it finds. Its borrow affects only later bytes.
    const std::uint64_t special =
        (word - 0x20 * ones) | ((word ^ '"' * ones) - ones) | ((word ^ '\\' * ones) - ones);
    const std::uint64_t found = (AsciiOnly ? special | word : special & ~word) & high_bits;
    if (found != 0) return at + std::countr_zero(found) / 8;
  }
  for (; at != end; ++at) {
    const auto byte = static_cast<unsigned char>(*at);
    if (byte < 0x20 || byte == '"' || byte == '\\' || (AsciiOnly && byte >= 0x80)) break;
  }
  return at;
}

}  // namespace ouro
