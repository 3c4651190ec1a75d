// The header Ouro-Cluster, with which a request names the cluster that it is meant for.
//
// Its value is CLUSTER or CLUSTER.FOUNDING, with the ids that /v1/ring reports. A client that does
// not know them yet sends "*", and finds them in the same header of the response. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/view.hpp"
#include "runtime/http.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

inline constexpr std::string_view cluster_header = "Ouro-Cluster";
inline constexpr std::string_view any_cluster = "*";

/// The value that names this cluster.
std::string cluster_header_value(const cluster::View& view);

/// Problems: wrong_cluster (421) if the request has the header, and it does not name this cluster.
std::optional<Problem> problem_with_cluster(const HttpHead& head, const cluster::View& view);

}  // namespace ouro::api
