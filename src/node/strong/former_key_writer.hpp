// Writes a key of a former generation (kv/maintenance/former_keys.hpp) to a strong bucket.
#pragma once

#include "kv/request.hpp"
#include "runtime/task.hpp"
#include "strong/service.hpp"

namespace ouro::node {

/// False if the key exists, which is then left as it is.
Task<kv::Outcome<bool>> create_strong_key(strong::Service& service, kv::Put put);

}  // namespace ouro::node
