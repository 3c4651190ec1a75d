// A node's part of GET /v1/workers.
#pragma once

#include "runtime/clock.hpp"
#include "runtime/worker_status.hpp"

#include <string>
#include <vector>

namespace ouro::api {

/// `clock` converts the instants to wall times.
std::string workers_json(const std::vector<WorkerStatus>& workers, const Clock& clock);

}  // namespace ouro::api
