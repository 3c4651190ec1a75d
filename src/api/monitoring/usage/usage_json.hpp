// GET /v1/usage, and the node documents about traffic and load. Pure.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "api/usage/node_usage.hpp"
#include "cluster/state/quotas.hpp"
#include "cluster/state/view.hpp"
#include "kv/flow/fair_share.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::api {

inline constexpr const char* traffic_document = "traffic";
inline constexpr const char* load_document = "load";

std::string traffic_rates_json(const ByAccount<UsageRates>& rates);

/// The response: the `limit` busiest buckets and users, and one entry for the others. Idle buckets
/// are ordered by their size.
std::string usage_json(const std::vector<NodeDocument>& traffic, const cluster::StoredSizes& sizes,
                       const cluster::View& view, std::size_t limit);

std::string load_report_json(const kv::LoadReport& load);
/// Empty if the node did not respond, or runs a release without the document.
kv::LoadReport parse_load_report(const NodeDocument& node);

}  // namespace ouro::api
