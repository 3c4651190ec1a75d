// Shows what an administrative request puts at risk, before it is sent.
#pragma once

#include "cli/commands/command_set.hpp"

#include <optional>

namespace ouro::cli {

/// Prints the node's warnings for `request` on standard error, and returns whether there were any
/// or they could not be fetched.
bool show_risks(const Reach& reach, Request request);

/// The same, and then asks for confirmation in these cases, unless `yes` is set or standard
/// input is no terminal. Returns an exit code if the command must end.
std::optional<int> confirm_risks(const Reach& reach, const Request& request, bool yes);

}  // namespace ouro::cli
