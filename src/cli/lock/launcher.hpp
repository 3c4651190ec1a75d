// Splits `ouro lock` into two processes, so that the job ends whichever of them is killed. The
// launcher is the process that the user started. Its child, the supervisor, holds the lease.
#pragma once

#include "base/result.hpp"
#include "cli/process.hpp"

namespace ouro::cli {

/// Returns in the supervisor only, with the launcher's id. The supervisor gets SIGUSR1 when the
/// launcher dies. The launcher passes signals on to it and exits with its code; if the supervisor
/// is killed, the launcher kills the job. Call after block_relayed_signals(), and before any thread
/// is started.
Result<Pid> fork_supervisor();

/// For the supervisor.
bool has_died(Pid launcher);

}  // namespace ouro::cli
