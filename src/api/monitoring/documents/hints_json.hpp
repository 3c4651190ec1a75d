// The document about writes that are kept for nodes that were away: /v1/hints.
//
// Pure.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/view.hpp"
#include "kv/hints/hints.hpp"

#include <string>

namespace ouro::api {

/// "n3"; "#3" if the view does not know it: members that were removed have no name any more.
std::string node_name(NodeId id, const cluster::View& view);

/// {"targets":[{"node","hints","bytes","oldest_seconds","state","bytes_per_second","last_error"}],
/// "stored_total","delivered_total","dropped_total","totals":{"hints","bytes","oldest_seconds",
/// "paused"}}
std::string hints_json(const kv::HintReport& report, const cluster::View& view, WallTime now);

}  // namespace ouro::api
