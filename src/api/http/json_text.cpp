#include "api/http/json_text.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "base/base64.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace ouro::api {
namespace {

constexpr std::uint64_t ones = 0x0101010101010101, high = 0x80 * ones;

/// Is some byte of the word 0?
constexpr std::uint64_t zeros(std::uint64_t word) { return (word - ones) & ~word & high; }

bool stands_for_itself(char c) {
  return static_cast<unsigned char>(c) >= 0x20 && c != '"' && c != '\\';
}

void put_escaped(std::string& out, char c) {
  constexpr std::string_view named = "\b\t\n\f\r\"\\", names = "btnfr\"\\",
                             digits = "0123456789abcdef";
  out += '\\';
  if (const std::size_t at = named.find(c); at != named.npos) {
    out += names[at];
    return;
  }
  out += "u00";
  out += digits[static_cast<unsigned char>(c) >> 4];
  out += digits[static_cast<unsigned char>(c) & 15];
}

void put_quoted(std::string& out, std::string_view text) {
  out += '"';
  while (true) {
    const std::size_t run = plain_run(text);
    out += text.substr(0, run);
    if (run == text.size()) break;
    put_escaped(out, text[run]);
    text.remove_prefix(run + 1);
  }
  out += '"';
}

}  // namespace

// Many at a time.
std::size_t plain_run(std::string_view text) {
  std::size_t at = 0;
#ifdef __SSE2__
  for (__m128i bytes; at + sizeof bytes <= text.size(); at += sizeof bytes) {
    std::memcpy(&bytes, text.data() + at, sizeof bytes);
    const __m128i control = _mm_cmpeq_epi8(_mm_min_epu8(bytes, _mm_set1_epi8(0x1f)), bytes);
    const __m128i quoted = _mm_or_si128(_mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')),
                                        _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')));
    const int found = _mm_movemask_epi8(_mm_or_si128(control, quoted));
    if (found != 0) return at + static_cast<std::size_t>(std::countr_zero(unsigned(found)));
  }
#endif
  for (; at + sizeof(std::uint64_t) <= text.size(); at += sizeof(std::uint64_t)) {
    std::uint64_t word = 0;
    std::memcpy(&word, text.data() + at, sizeof word);
    const std::uint64_t control = (word - 0x20 * ones) & ~word & high;
    if ((control | zeros(word ^ 0x22 * ones) | zeros(word ^ 0x5c * ones)) != 0) break;
  }
  while (at < text.size() && stands_for_itself(text[at])) ++at;
  return at;
}

void put_json_text(std::string& out, std::string_view text) {
  if (is_utf8(text)) return put_quoted(out, text);
  out += Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
}

void put_json_name(std::string& out, std::string_view name) {
  out += ",\"";
  out += name;
  out += "\":";
}

void put_json_bytes(std::string& out, std::string_view name, std::string_view bytes) {
  if (is_utf8(bytes)) {
    put_json_name(out, name);
    return put_quoted(out, bytes);
  }
  put_json_name(out, std::string(name) + "_base64");
  put_quoted(out, encode_base64(bytes, Base64::standard));
}

}  // namespace ouro::api
