// The reports of triggers. They are too frequent for the state's audit trail, and for a new epoch:
// the closing of boots, the move of former keys and the autopilot start over at each.
#include "base/feature.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::cluster::apply_parts {
namespace {

/// The limit for each table keeps the readers of one from using up the room of all.
Status check_new_trigger(const State& state, const TriggerReport& report) {
  const std::string table = report.key.substr(0, report.key.rfind('/') + 1);
  if (table.empty() || report.key.size() > StateLimits::trigger_key_bytes)
    return invalid("a trigger's key must be BUCKET/TABLE/NAME, in at most 255 bytes");
  const auto same_table = std::ranges::count_if(
      state.triggers, [&](const TriggerReport& each) { return each.key.starts_with(table); });
  if (state.triggers.size() >= StateLimits::triggers ||
      std::cmp_greater_equal(same_table, StateLimits::triggers_per_table))
    return invalid("at most " + std::to_string(StateLimits::triggers) +
                   " triggers can report, and " + std::to_string(StateLimits::triggers_per_table) +
                   " of one table; remove unused reports with DELETE /v1/triggers/BUCKET/KEY");
  return check_bucket_name(report.bucket);
}

}  // namespace

void forget_trigger_reports(State& state, const std::string& prefix) {
  if (!supports(state.feature_level, Feature::dead_letter_reports)) return;
  std::erase_if(state.triggers,
                [&](const TriggerReport& each) { return each.key.starts_with(prefix); });
}

Result<Applied> carry_out(State& state, const RecordTrigger& record, const Origin& /*origin*/) {
  const TriggerReport& report = record.report;
  std::string what = "trigger " + report.key + (record.remove ? " has no report" : " has reported");
  const auto known = std::ranges::find_if(state.triggers, [&](const TriggerReport& each) {
    return each.bucket == report.bucket && each.key == report.key;
  });
  if (known == state.triggers.end()) {
    if (record.remove) return already(state, std::move(what));
    if (const Status checked = check_new_trigger(state, report); !checked) return checked.error();
    state.triggers.push_back(report);
  } else if (record.remove) {
    state.triggers.erase(known);
  } else if (std::exchange(*known, report) == report) {
    return already(state, std::move(what));
  }
  return untold(state, std::move(what));
}

}  // namespace ouro::cluster::apply_parts
