// Runs numbered tasks on a few threads.
#pragma once

#include "base/result.hpp"

#include <atomic>
#include <cstddef>
#include <functional>

namespace ouro::backup {

/// A long task should return early once `cancelled` is set; its result is ignored then.
using ParallelTask = std::function<Status(std::size_t index, const std::atomic<bool>& cancelled)>;

/// Starts the tasks 0 to `count` - 1 in order, on the calling thread and up to `workers` - 1
/// others. After the first failure it starts no more, and returns that failure when all have ended.
Status run_parallel(std::size_t count, unsigned workers, const ParallelTask& task);

}  // namespace ouro::backup
