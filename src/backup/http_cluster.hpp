// The /v1/backup routes behind the Cluster interface.
#pragma once

#include "backup/cluster.hpp"
#include "client/client.hpp"
#include "client/credentials.hpp"
#include "client/endpoint.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace ouro::sdk {
struct Request;
}

namespace ouro::backup {

/// Parallel requests are spread over `nodes`, and fail over between them.
std::unique_ptr<Cluster> make_http_cluster(std::vector<client::Endpoint> nodes,
                                           const client::Credentials& credentials);

/// Makes one attempt of a request. Thread-safe.
using Sender = std::function<Result<client::Answer>(const sdk::Request&)>;
/// The same over any transport.
std::unique_ptr<Cluster> make_http_cluster(Sender sender);

}  // namespace ouro::backup
