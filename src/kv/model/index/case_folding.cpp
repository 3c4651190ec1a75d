#include "kv/model/index/case_folding.hpp"

#include <unicode/uchar.h>
#include <unicode/utf8.h>

#include <array>
#include <cstddef>
#include <cstdint>

namespace ouro::kv {
namespace {

bool is_in_unicode_15(UChar32 character) {
  using Version = std::array<std::uint8_t, U_MAX_VERSION_LENGTH>;
  Version age{};
  u_charAge(character, age.data());
  return age <= Version{15, 0, 0, 0};
}

UChar32 fold_character(UChar32 character) {
  const UChar32 folded = u_foldCase(character, U_FOLD_CASE_DEFAULT);
  if (folded == character || character < 0x80) return folded;
  // Unicode 15.1 gave these older characters a simple folding.
  if (character == 0x1fd3 || character == 0x1fe3 || character == 0xfb05) return character;
  return is_in_unicode_15(character) && is_in_unicode_15(folded) ? folded : character;
}

}  // namespace

std::string fold_case(std::string_view text) {
  std::string folded;
  folded.reserve(text.size());
  const auto* const bytes = reinterpret_cast<const std::uint8_t*>(text.data());
  for (std::size_t at = 0; at < text.size();) {
    UChar32 character = 0;
    U8_NEXT_UNSAFE(bytes, at, character);
    std::array<std::uint8_t, U8_MAX_LENGTH> encoded{};
    std::size_t size = 0;
    U8_APPEND_UNSAFE(encoded, size, fold_character(character));
    folded.append(reinterpret_cast<const char*>(encoded.data()), size);
  }
  return folded;
}

}  // namespace ouro::kv
