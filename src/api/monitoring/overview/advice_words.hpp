// The parts of advice that contain names: lists of nodes, and commands to paste. Pure.
#pragma once

#include "base/shell_words.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::api {

/// "n1", "n1 and n2", "n1, n2 and n3"; beyond six, the first five "and 4 more".
inline std::string name_list(const std::vector<std::string>& names) {
  constexpr std::size_t listed_max = 6;
  const bool cut = names.size() > listed_max;
  const std::size_t listed = cut ? listed_max - 1 : names.size();
  std::string text;
  for (std::size_t i = 0; i < listed; ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  return cut ? text + " and " + std::to_string(names.size() - listed) + " more" : text;
}

/// A subject that takes a verb in the singular: "n1", or "each of n1 and n2".
inline std::string each_of(const std::vector<std::string>& names) {
  return (names.size() > 1 ? "each of " : "") + name_list(names);
}

/// The shell command `words NAME options`. The name is never read as an option.
inline std::string command_on(std::vector<std::string> words, const std::string& name,
                              const std::vector<std::string>& options = {}) {
  const bool looks_like_option = name.starts_with('-');
  if (!looks_like_option) words.push_back(name);
  words.insert(words.end(), options.begin(), options.end());
  if (looks_like_option) words.insert(words.end(), {"--", name});
  return shell_command(words);
}

}  // namespace ouro::api
