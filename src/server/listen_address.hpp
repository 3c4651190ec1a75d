// The address and the ports on which a node listens.
#pragma once

#include "base/result.hpp"
#include "server/config.hpp"

#include <string>

namespace ouro::server {

/// Resolves `bind`, once for all listeners. Warns if a name resolves to a loopback address, since
/// Debian maps a machine's own name to 127.0.1.1.
Result<std::string> resolve_bind(const Config& config);

/// Fails unless both ports are free. A first start bootstraps a cluster before it listens. If it
/// then failed, the corrected command could no longer join another one.
Status check_listen_ports(const Config& config, const std::string& address);

}  // namespace ouro::server
