// Resolves a host name from a coroutine.
#pragma once

#include "runtime/task.hpp"
#include "runtime/world.hpp"

#include <string>
#include <vector>

namespace ouro::net {

/// All IP addresses of `host`, as text; none if the lookup fails or `deadline` passes. On `loop`.
Task<std::vector<std::string>> host_addresses(Loop& loop, std::string host, Instant deadline);

}  // namespace ouro::net
