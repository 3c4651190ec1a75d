#include "api/admin/autopilot_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/json_reader.hpp"
#include "cluster/state/rules.hpp"
#include "runtime/time_text.hpp"

#include <utility>

namespace ouro::api {
namespace {

Json autopilot_entry(const std::string& node, cluster::AutoAction action) {
  return {{"node", node.empty() ? Json() : Json(node)}, {"action", name(action)}};
}

void add_autopilot_report(Json& document, const cluster::AutopilotReport& report) {
  for (const cluster::AutoCountdown& countdown : report.waiting) {
    Json entry = autopilot_entry(countdown.node, countdown.action);
    entry["seconds"] = countdown.seconds;
    document["waiting"].push_back(std::move(entry));
  }
  for (const cluster::AutoRefusal& refusal : report.refusals) {
    Json entry = autopilot_entry(refusal.node, refusal.action);
    entry["reason"] = name(refusal.reason);
    entry["detail"] = refusal.detail;
    entry["command"] = refusal.command;
    document["refusals"].push_back(std::move(entry));
  }
}

std::uint32_t autopilot_seconds(JsonReader& reader, const char* field) {
  const std::uint64_t seconds = reader.number(field);
  if (seconds < 1 || seconds > cluster::AutopilotState::seconds_max)
    reader.fail("\"" + std::string(field) + "\" must be from 1 to " +
                std::to_string(cluster::AutopilotState::seconds_max));
  return static_cast<std::uint32_t>(seconds);
}

Checked<cluster::CommandBody> checked_command(JsonReader& reader, cluster::CommandBody command) {
  if (auto problem = reader.problem()) return *std::move(problem);
  return command;
}

}  // namespace

std::string autopilot_json(const cluster::State& state,
                           const Result<cluster::AutopilotReport>& report) {
  const cluster::AutopilotState& autopilot = state.autopilot;
  const std::uint32_t down_after = autopilot.down_after_seconds;
  Json document{{"epoch", state.epoch},
                {"enabled", autopilot.enabled},
                {"active", autopilot.enabled && report.has_value()},
                {"down_after_seconds", down_after == 0 ? Json() : Json(down_after)},
                {"stable_for_seconds", autopilot.stable_for_seconds},
                {"marked", autopilot.mark != cluster::SingleCopyMark::clear},
                {"out", Json::array()},
                {"waiting", Json::array()},
                {"refusals", Json::array()},
                {"actions", Json::array()}};
  for (const auto& [node, out] : autopilot.out)
    document["out"].push_back({{"node", state.members.at(node).name},
                               {"reason", name(out.reason)},
                               {"drained", is_drained(state, node)}});
  if (report) add_autopilot_report(document, *report);
  for (const cluster::AutoRecord& record : autopilot.history) {
    Json entry = autopilot_entry(record.node, record.action);
    entry["detail"] = record.detail;
    entry["epoch"] = record.epoch;
    entry["at"] = rfc3339(record.wall_us);
    document["actions"].push_back(std::move(entry));
  }
  return dump_json(document);
}

Checked<cluster::CommandBody> parse_autopilot_settings(std::string_view body) {
  JsonReader reader(body);
  cluster::SetAutopilot set;
  if (reader.has("enabled")) set.enabled = reader.flag("enabled");
  if (const auto* const value = reader.find("down_after_seconds"))
    set.down_after_seconds = value->is_null() ? 0 : autopilot_seconds(reader, "down_after_seconds");
  if (reader.has("stable_for_seconds"))
    set.stable_for_seconds = autopilot_seconds(reader, "stable_for_seconds");
  return checked_command(reader, set);
}

Checked<cluster::CommandBody> parse_unmark(std::string_view body) {
  JsonReader reader(body.empty() ? "{}" : body);
  return checked_command(reader, cluster::SuspendMark());
}

Checked<cluster::CommandBody> parse_admit(std::string_view body) {
  JsonReader reader(body);
  cluster::AdmitMember admit{reader.text("node")};
  if (const Status named = cluster::check_node_name(admit.name); !named)
    reader.fail(named.error().message);
  return checked_command(reader, std::move(admit));
}

}  // namespace ouro::api
