// `ouro lock`: runs a command while it holds a lock.
#pragma once

#include "cli/commands/command_set.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {

struct LockArguments {
  Reach reach;
  std::string bucket;
  std::string name;
  std::uint64_t ttl_seconds = 10;
  std::optional<unsigned> wait_seconds;  ///< Nothing: without limit.
  bool command_only = false;  ///< The lock ends with the command, whose descendants may run on.
  std::vector<std::string> command;
};

/// Takes the lock under a lease of its own, runs the command, and revokes the lease once no process
/// of the job is left, or with `command_only` once the command exits. Exits with the command's
/// code, or with `conflict` if the lock stays taken or the lease is lost.
[[noreturn]] void run_with_lock(const LockArguments& arguments);

}  // namespace ouro::cli
