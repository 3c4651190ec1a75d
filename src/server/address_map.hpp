// The setting peer_address_map: where to dial peers whose advertised address is not reachable.
#pragma once

#include "base/result.hpp"
#include "net/peer/peer_options.hpp"
#include "server/config.hpp"

#include <vector>

namespace ouro::server {

/// Error invalid_argument names the entry that is not HOST:PORT=HOST:PORT, or that repeats an
/// address.
Result<std::vector<net::AddressMapping>> address_map(const Config& config);

}  // namespace ouro::server
