// A node's findings about replicas in its vitals (docs/formats/peer-messages.md), and the verdict
// in /v1/overview. Pure.
#pragma once

#include "api/http/json_parts.hpp"
#include "api/monitoring/overview/replication.hpp"

namespace ouro::api {

/// The field "replicas" of the vitals.
Json findings_json(const MemberFindings& findings);
/// From the whole vitals. What is absent or malformed leaves the node's replicas unknown.
MemberFindings parse_findings(const Json& vitals);

Json replication_json(const Replication& replication, const cluster::View& view);

}  // namespace ouro::api
