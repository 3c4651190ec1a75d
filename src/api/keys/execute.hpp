// Executes an operation on a key in the store that its bucket uses, and records it.
#pragma once

#include "api/keys/key_request.hpp"
#include "kv/flow/statistics.hpp"
#include "runtime/task.hpp"

#include <vector>

namespace ouro::api {

/// Sets the result of an operation whose `kind` is set and whose verb is authorized. The
/// continuation is empty if nothing had to wait; both arguments must outlive it.
Continuation execute(const Call& call, KeyOperation& operation);

bool can_execute_together(const Services& services, const KeyRequest& request);
/// execute() for such writes of different keys, in one message to each node and one write to each
/// disk.
Task<void> execute_together(const Call& call, std::vector<KeyOperation*> operations);

kv::Operation recorded_as(KeyVerb verb);

// For execute() and its parts. The options are decoded.

Task<void> execute_on_set(const Call& call, KeyOperation& operation);
Task<void> execute_on_shard(const Call& call, KeyOperation& operation);

kv::Get kv_get(const KeyRequest& request);
kv::Put kv_put(const KeyRequest& request);
kv::Remove kv_remove(const KeyRequest& request);

}  // namespace ouro::api
