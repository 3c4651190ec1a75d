// What does the whole cluster look like at one glance?
//
// Pure: what one node knows, and what the others told it, become the document of /v1/overview.
#pragma once

#include "api/http/json.hpp"
#include "api/monitoring/documents/document.hpp"
#include "api/monitoring/overview/replication.hpp"
#include "cluster/administration.hpp"
#include "cluster/planning/autopilot_report.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::api {

struct OverviewParts {
  std::shared_ptr<const cluster::View> view;
  std::shared_ptr<const cluster::State> state;
  std::shared_ptr<const cluster::LivenessView> liveness;
  NodeId leader{};  ///< Of the metadata group; 0: none is known.
  NodeId self{};
  Instant now;
  WallTime wall = 0;                 ///< The same moment.
  std::vector<NodeDocument> vitals;  ///< Of all members.
  Reachable reachable;
  bool https = false;                            ///< The scheme of members' URLs.
  std::vector<NodeId> voters{};                  ///< Of the metadata group.
  cluster::Outstanding outstanding{};            ///< Of the running change.
  std::vector<cluster::AutoRefusal> refusals{};  ///< Of the autopilot.
  std::map<NodeId, MemberFindings> findings{};   ///< See update_findings().
};

/// Takes `findings` from `vitals`. The earlier report of a member that did not respond stays for a
/// few seconds, so that one late response does not change the verdict.
void update_findings(OverviewParts& parts);
Replication replication_of(const OverviewParts& parts);

std::string overview_json(const OverviewParts& parts);

}  // namespace ouro::api
