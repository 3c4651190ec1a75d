// Placement of names and paths in a printed command, so that the program takes none for an option.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

namespace ouro {

/// The words of `command`, `operands` and `options`, for shell_command(). If an operand looks like
/// an option, the operands go last, after "--".
inline std::vector<std::string> with_operands(std::vector<std::string> command,
                                              const std::vector<std::string>& operands,
                                              const std::vector<std::string>& options = {}) {
  // CLI11 ends a subcommand at "++".
  const bool is_ambiguous = std::ranges::any_of(
      operands, [](const std::string& word) { return word.starts_with('-') || word == "++"; });
  const auto append = [&command](const std::vector<std::string>& words) {
    command.insert(command.end(), words.begin(), words.end());
  };
  append(is_ambiguous ? options : operands);
  if (is_ambiguous) command.emplace_back("--");
  append(is_ambiguous ? operands : options);
  return command;
}

}  // namespace ouro
