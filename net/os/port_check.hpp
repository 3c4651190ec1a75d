// Finds out whether a server could listen on a port, before it does anything lasting.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>

namespace ouro::net {

/// Binds the port and frees it again. It never listens, so no client can connect.
Status check_port(const std::string& host, std::uint16_t port);

}  // namespace ouro::net
