#include "server/address_map.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ouro::server {

Result<std::vector<net::AddressMapping>> address_map(const Config& config) {
  std::vector<net::AddressMapping> map;
  for (const std::string& entry : config.peer_address_map) {
    const std::size_t sign = entry.find('=');
    const Result<PeerPlace> from = parse_peer_place(entry.substr(0, sign));
    const Result<PeerPlace> to =
        parse_peer_place(sign == std::string::npos ? "" : entry.substr(sign + 1));
    if (!from || !to || sign != entry.rfind('='))
      return Error{ErrorCode::invalid_argument,
                   fmt::format("peer_address_map entry {:?} is not HOST:PORT=HOST:PORT, such as "
                               "10.0.0.1:7170=192.0.2.1:17170",
                               entry)};
    const bool repeated = std::ranges::any_of(map, [&from](const net::AddressMapping& earlier) {
      return earlier.host == from->host && earlier.port == from->port;
    });
    if (repeated)
      return Error{ErrorCode::invalid_argument,
                   fmt::format("peer_address_map has several entries for {:?}: remove all but one",
                               entry.substr(0, sign))};
    map.push_back({from->host, from->port, to->host, to->port});
  }
  return map;
}

}  // namespace ouro::server
