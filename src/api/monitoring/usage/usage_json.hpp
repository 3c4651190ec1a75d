// GET /v1/usage, and the node document about traffic. Pure.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "api/usage/node_usage.hpp"
#include "cluster/state/view.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::api {

inline constexpr const char* traffic_document = "traffic";

std::string traffic_rates_json(const ByAccount<UsageRates>& rates);

/// The response: the `limit` busiest buckets and users, and one entry for the others. Idle buckets
/// are ordered by their size. It also has the total size.
std::string usage_json(const std::vector<NodeDocument>& traffic,
                       const std::vector<NodeDocument>& size_reports, const cluster::View& view,
                       std::size_t limit);

}  // namespace ouro::api
