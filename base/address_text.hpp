// A host and a port, as users write them.
#pragma once

#include <cstdint>
#include <string>

namespace ouro {

/// "10.0.0.1:7170", "[::1]:7170"
inline std::string address_text(const std::string& host, std::uint16_t port) {
  const bool is_ipv6 = host.contains(':');
  return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

}  // namespace ouro
