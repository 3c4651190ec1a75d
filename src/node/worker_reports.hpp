// Reports the background workers of all loops of a node.
#pragma once

#include "api/http/node_fault.hpp"
#include "runtime/worker_status.hpp"
#include "runtime/world.hpp"

#include <vector>

namespace ouro::node {

/// Logs the workers' failures and long waits. Call it before the first worker starts.
void log_worker_events(World& world);

/// One entry for each name. Any thread.
std::vector<WorkerStatus> worker_statuses(World& world);

/// A fault `worker_stuck` for each worker that is stuck. It is advisory unless the worker fails.
std::vector<api::NodeFault> worker_faults(const std::vector<WorkerStatus>& workers);

}  // namespace ouro::node
