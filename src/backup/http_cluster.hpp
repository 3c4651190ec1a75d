// The /v1/backup routes behind the Cluster interface.
#pragma once

#include "backup/cluster.hpp"
#include "client/credentials.hpp"
#include "client/endpoint.hpp"

#include <memory>
#include <vector>

namespace ouro::backup {

/// Parallel requests are spread over `nodes`, and fail over between them.
std::unique_ptr<Cluster> make_http_cluster(std::vector<client::Endpoint> nodes,
                                           const client::Credentials& credentials);

}  // namespace ouro::backup
