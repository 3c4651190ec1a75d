// Finds out whether a server could listen on a port, before it does anything lasting.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>

namespace ouro::net {

/// The IP address on which to listen for `host`, which may be a name. For "::" it is "0.0.0.0" if
/// the kernel has no IPv6. Blocks while a name is resolved.
Result<std::string> listen_address(const std::string& host);

/// Binds the port and frees it again. It never listens, so no client can connect.
Status check_port(const std::string& host, std::uint16_t port);

}  // namespace ouro::net
