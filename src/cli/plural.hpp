// Counts with their nouns, for messages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::cli {

/// Returns "1 key" or "2 keys". `plural` is for nouns that do not just add an "s".
inline std::string with_noun(std::uint64_t count, std::string_view noun,
                             std::string_view plural = {}) {
  std::string text = std::to_string(count) + ' ';
  if (count == 1) return text.append(noun);
  return plural.empty() ? text.append(noun).append("s") : text.append(plural);
}

}  // namespace ouro::cli
