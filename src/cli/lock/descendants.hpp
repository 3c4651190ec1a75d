// Finds and ends all processes that this one has started, at any depth.
#pragma once

#include "cli/process.hpp"

#include <set>

namespace ouro::cli {

/// Makes this process the parent of its orphaned descendants, so that none can leave its tree.
void adopt_orphans();

/// The descendants that still run, except those in `spared` and theirs. Empty without /proc.
std::set<Pid> descendants(const std::set<Pid>& spared = {});

/// Sends KILL to those until none is left. Warns and gives up after five seconds, as for a process
/// of another user.
void kill_descendants(const std::set<Pid>& spared = {});

}  // namespace ouro::cli
