// Removes characters from both ends of a text.
#pragma once

#include <algorithm>
#include <string_view>

namespace ouro::backup {

inline std::string_view without_outer(std::string_view text, std::string_view characters) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(characters)));
  return text.substr(0, text.find_last_not_of(characters) + 1);
}

}  // namespace ouro::backup
