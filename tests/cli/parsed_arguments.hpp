// The arguments that a command line would run its command with.
#pragma once

#include "cli/command_line.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <utility>
#include <vector>

namespace ouro::cli {

/// Null if `action` takes other arguments.
template <class Arguments>
const Arguments* bound_arguments(const Action& action) {
  const auto* const bound = action.target<BoundAction<Arguments>>();
  return bound != nullptr ? bound->arguments.get() : nullptr;
}

/// Parses `words`, and fails the test unless they choose a command that takes `Arguments`.
template <class Arguments>
Arguments must_be(std::vector<std::string> words) {
  const Action action = parse_command_line(std::move(words));
  const auto* const usage = bound_arguments<Usage>(action);
  const std::string text = usage != nullptr ? usage->text : "";
  CAPTURE(text);
  const auto* const arguments = bound_arguments<Arguments>(action);
  REQUIRE(arguments != nullptr);
  return *arguments;
}

}  // namespace ouro::cli
