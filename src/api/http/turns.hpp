// Makes the work of a heavy tenant wait for that of others. kv/flow/fair_share.hpp has the policy.
#pragma once

#include "api/usage/account.hpp"
#include "runtime/task.hpp"

#include <memory>

namespace ouro::api {

/// Waits for room in the tenant's slice, at most until `deadline`, and lets the loop serve what
/// else is ready. Returns whether other work of the tenant went first.
Task<bool> await_slice(std::shared_ptr<Account> account, Clock& clock, Instant deadline);

}  // namespace ouro::api
