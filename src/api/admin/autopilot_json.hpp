// The requests and the document of /v1/cluster/autopilot.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/planning/autopilot_report.hpp"
#include "cluster/state/commands.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// `report` is the metadata leader's.
std::string autopilot_json(const cluster::State& state,
                           const Result<cluster::AutopilotReport>& report);

Checked<cluster::CommandBody> parse_autopilot_settings(std::string_view body);
Checked<cluster::CommandBody> parse_unmark(std::string_view body);
Checked<cluster::CommandBody> parse_admit(std::string_view body);

}  // namespace ouro::api
