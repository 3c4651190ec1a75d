// Queues work on an executor. These are ordinary functions, so that Asio's templates for posting
// are compiled once and not for each callable.
#pragma once

#include "base/function.hpp"
#include "runtime/task.hpp"

namespace ouro {

/// Calls `work` later on `executor`, never inside this call. Any thread may call this. `work` is
/// destroyed without a call if the executor's world ends first.
void post_to(const asio::any_io_executor& executor, UniqueFunction<void()> work);

/// Suspends the caller until the work that is already queued on `executor` has run. `executor` is
/// the caller's own.
Task<void> yield_to(const asio::any_io_executor& executor);

}  // namespace ouro
