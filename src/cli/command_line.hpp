// What did the user ask the `ouro` command to do?
//
// Pure: arguments in, an action out. cli/commands/command_set.hpp declares the commands.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ouro::cli {

/// Carries a command out and returns the exit code.
using Action = std::function<int()>;

/// An Action that calls a function with parsed arguments. Tests reach them with Action::target().
template <class Arguments>
struct BoundAction {
  std::shared_ptr<const Arguments> arguments;
  int (*run)(const Arguments&) = nullptr;

  int operator()() const { return run(*arguments); }
};

/// Nothing to do but to print: help, or what is wrong with the arguments.
struct Usage {
  int exit_code = 0;
  std::string text;
};

/// `arguments` without the program's name. Help and mistakes give a BoundAction<Usage>.
Action parse_command_line(std::vector<std::string> arguments);

}  // namespace ouro::cli
