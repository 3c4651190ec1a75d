// Who does a node hear, and how well?
//
// Pure. For the documents about the cluster.
#pragma once

#include "api/admin/cluster_json.hpp"
#include "api/http/json_parts.hpp"
#include "cluster/sightings.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// "alive", "suspect" or "dead"
std::string_view liveness_word(cluster::swim::State state);

/// {"state","degraded","since","round_trip_us","epoch"} of a member as the looking node sees it;
/// null if it never heard of it. Of itself it knows best.
Json liveness_entry(const ClusterLook& look, NodeId node);

/// The document "liveness": {"members":[{"node", and the above}]}, all but the looking node. Nodes
/// that tell different things of a third are cut off from each other, not from it.
std::string liveness_json(const ClusterLook& look);

/// The document "sightings": {"members":[{"node","seen":[{"at","state","degraded"}]}]}, how each
/// member looked to this node, the oldest first. `only`: of that one; empty: of all.
std::string sightings_json(const ClusterLook& look, const cluster::Sightings& sightings,
                           std::string_view only);

}  // namespace ouro::api
