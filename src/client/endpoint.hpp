// Where does a client find the cluster?
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::client {

struct Endpoint {
  std::string host;  ///< Without the brackets that IPv6 addresses have in a URL.
  std::uint16_t port = 7070;
  bool tls = false;
  unsigned address = 0;  ///< As HttpClientRequest::address.

  /// "http://127.0.0.1:7070"
  std::string url() const;
  /// Tells nodes apart, also those that share a name.
  std::string id() const;
};

/// Replaces a name that stands for several machines by one node for each of its addresses. One IPv4
/// and one IPv6 address count as one machine. Blocks while the names are resolved.
std::vector<Endpoint> with_each_address(const std::vector<Endpoint>& nodes);

/// Nodes separated by commas, each "host", "host:port", "[::1]:port", "http://host:port" or
/// "https://host:port". Error invalid_argument names the part that is not one.
Result<std::vector<Endpoint>> parse_endpoints(std::string_view list);

/// The same; `uses_tls` decides, by its host, for each node that has no scheme.
Result<std::vector<Endpoint>> parse_endpoints(
    std::string_view list, const std::function<bool(std::string_view)>& uses_tls);

}  // namespace ouro::client
