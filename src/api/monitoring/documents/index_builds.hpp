// What each node reports of its index builds, and the cluster's status made from that. Pure.
#pragma once

#include "api/admin/index_json.hpp"
#include "api/monitoring/documents/document.hpp"
#include "cluster/state/view.hpp"
#include "kv/model/index/index_report.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ouro::api {

/// The name of the node document. Its parameter is "bucket", which is empty for all.
inline constexpr const char* index_builds_document = "index-builds";

/// By index id.
using IndexReports = std::map<std::uint64_t, kv::IndexReport>;
std::string index_builds_json(const IndexReports& reports);
/// Of the nodes that responded.
std::map<NodeId, IndexReports> parse_index_builds(const cluster::View& view,
                                                  const std::vector<NodeDocument>& nodes);

/// An index is ready once it is built on all reachable replicas, of which there must be one. A
/// missing read quorum is an outage of the bucket, which waiting for the build would not end.
IndexStatus index_status(const cluster::View& view, const std::string& bucket,
                         const cluster::IndexDefinition& index,
                         const std::map<NodeId, IndexReports>& nodes,
                         const std::function<bool(NodeId)>& reachable);

}  // namespace ouro::api
