// The /v1/backup routes behind the Cluster interface.
#pragma once

#include "backup/cluster.hpp"
#include "client/client.hpp"

#include <functional>
#include <memory>

namespace ouro::sdk {
struct Request;
}

namespace ouro::backup {

/// Parallel requests are spread over the client's nodes, fail over between them, and wait for the
/// user's rate limit. Once `interrupted` returns true, they end within about a second; it is called
/// on any thread. Of several nodes, only those in the cluster that responded first are used. With
/// `follows_rebuild`, info() moves on to a cluster that has replaced that one.
std::unique_ptr<Cluster> make_http_cluster(const client::Client& client,
                                           std::function<bool()> interrupted, bool follows_rebuild);

/// Makes one attempt of a request. Thread-safe.
using Sender = std::function<Result<client::Answer>(const sdk::Request&)>;
/// The same over any transport.
std::unique_ptr<Cluster> make_http_cluster(Sender sender, std::function<bool()> interrupted);

}  // namespace ouro::backup
