#include "api/monitoring/metrics/metrics_parts.hpp"

#include <algorithm>
#include <string>

namespace ouro::api {

void write_autopilot(Exposition& out, const Instruments& instruments) {
  const std::shared_ptr<const cluster::State> state = instruments.administration.state();
  const cluster::AutopilotState& autopilot = state->autopilot;
  out.gauge("ouro_autopilot_enabled", "1 if the autopilot is on.");
  out.sample(autopilot.enabled ? 1 : 0);
  out.gauge("ouro_autopilot_marked",
            "1 if the autopilot removes no dead member, because writes may have a single copy.");
  out.sample(autopilot.enabled && autopilot.mark != cluster::SingleCopyMark::clear ? 1 : 0);
  out.gauge("ouro_autopilot_out_members", "Members that are out, replaced or retired.");
  out.sample(number(autopilot.out.size()));
  out.counter("ouro_autopilot_actions", "Actions of the autopilot in the cluster's lifetime.");
  for (unsigned i = 0; i <= static_cast<unsigned>(cluster::AutoAction::unmark); ++i)
    out.sample(number(i < autopilot.counts.size() ? autopilot.counts[i] : 0),
               {{"action", std::string(name(static_cast<cluster::AutoAction>(i)))}});
  const cluster::AutopilotReport report = instruments.autopilot();
  const auto reason_of = [](const cluster::AutoRefusal& refusal) { return name(refusal.reason); };
  out.gauge("ouro_autopilot_refusals",
            "Actions that the autopilot refuses now; 0 except on the metadata leader.");
  for (const std::string_view reason : cluster::refusal_names)
    out.sample(static_cast<double>(std::ranges::count(report.refusals, reason, reason_of)),
               {{"reason", std::string(reason)}});
}

}  // namespace ouro::api
