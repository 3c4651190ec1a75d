// Queues work on an executor. These are ordinary functions, so that Asio's templates for posting
// are compiled once and not for each callable.
#pragma once

#include "runtime/task.hpp"

#include <functional>

namespace ouro {

/// Calls `work` later on `executor`, never inside this call. Any thread may call this. `work` is
/// destroyed without a call if the executor's world ends first.
void post_to(const asio::any_io_executor& executor, std::move_only_function<void()> work);

/// Suspends the caller until the work that is already queued on `executor` has run. `executor` is
/// the caller's own.
Task<void> yield_to(const asio::any_io_executor& executor);

}  // namespace ouro
