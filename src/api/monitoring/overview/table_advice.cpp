#include "api/monitoring/overview/table_advice.hpp"

#include "api/http/json_parts.hpp"
#include "api/monitoring/overview/advice_words.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/follower.hpp"
#include "cluster/state/rules.hpp"

#include <fmt/core.h>

#include <map>

namespace ouro::api {

EncryptionGaps encryption_gaps(const cluster::State& state,
                               const std::vector<NodeDocument>& vitals) {
  EncryptionGaps gaps;
  for (const NodeDocument& document : vitals) {
    const cluster::Member* const known =
        cluster::member(state, cluster::member_named(state, document.node).value_or(NodeId{}));
    if (known != nullptr && known->lost) continue;
    const Json reported = Json::parse(document.text, nullptr, false);
    if (!reported.is_object() && known != nullptr && known->encrypted) continue;
    if (!reported.is_object())
      gaps.silent.push_back(document.node);
    else if (reported.value("encrypted", Json()) != Json(true))
      gaps.plain.push_back(document.node);
  }
  return gaps;
}

std::vector<UnmetSetting> unmet_settings(const cluster::TableProtection& wanted,
                                         const cluster::State& state, const std::string& bucket,
                                         const EncryptionGaps& gaps) {
  std::vector<UnmetSetting> unmet;
  if (!wanted.kms_key.empty())
    unmet.push_back(
        {"a KMS key, but Ouro uses its own keys, so revoking that one would lock nothing",
         "set SSESpecification without KMSMasterKeyId"});
  if (wanted.encrypted && !gaps.plain.empty())
    unmet.push_back(
        {"encryption at rest, but " + each_of(gaps.plain) + " has unencrypted files",
         "start every node with --encryption-key-file, and run: ouro encryption rewrite"});
  if (wanted.encrypted && !gaps.silent.empty())
    unmet.push_back(
        {"encryption at rest, but " + each_of(gaps.silent) + " does not respond to confirm it",
         "try again when all members are up"});
  if (wanted.recovery_days == 0) return unmet;
  const std::string follow = "ouro backup follow DEST";
  if (cluster::bucket(state, bucket).history_seconds == 0)
    unmet.push_back(
        {"point-in-time recovery, but the bucket keeps no history",
         shell_command(with_operands({"ouro", "bucket", "set"}, {bucket, "history=24h"})) + " && " +
             follow});
  else if (cluster::followed_bucket(state, bucket) == nullptr)
    unmet.push_back(
        {"point-in-time recovery, but no backup follower has reported the bucket", follow});
  return unmet;
}

std::vector<Advice> table_advice(const cluster::State& state,
                                 const std::vector<NodeDocument>& vitals) {
  std::vector<Advice> advice;
  if (state.tables.empty()) return advice;
  // A node that is down has its own advice.
  const EncryptionGaps gaps{encryption_gaps(state, vitals).plain};
  for (const auto& [bucket, tables] : state.tables) {
    std::map<UnmetSetting, std::string> names;
    for (const auto& [name, table] : tables->by_name) {
      if (table->phase == cluster::TablePhase::deleting) continue;
      for (const UnmetSetting& unmet : unmet_settings(table->protection, state, bucket, gaps)) {
        std::string& list = names[unmet];
        list.append(list.empty() ? "" : ", ").append(name);
      }
    }
    for (const auto& [unmet, list] : names)
      advice.push_back(
          {Severity::info, "table_setting_unmet",
           fmt::format("tables of bucket {} ({}) ask for {}", bucket, list, unmet.text),
           unmet.fix});
  }
  return advice;
}

// Only information, because the cluster is not degraded: scripts wait for the status "healthy".
std::vector<Advice> trigger_advice(const cluster::State& state, WallTime now) {
  constexpr std::chrono::minutes lag_max{5};  // as in the alert OuroTriggerLags
  std::vector<Advice> advice;
  for (const cluster::TriggerReport& report : state.triggers) {
    if (report.dead_letters != 0)
      advice.push_back({Severity::info, "trigger_dead_letters",
                        fmt::format("trigger {} has dead letters ({} at its last report): fix the "
                                    "handler, then send them again or delete them",
                                    report.key, report.dead_letters),
                        shell_command(with_operands({"ouro", "scan"}, {report.bucket},
                                                    {"--prefix=" + report.key + "/dead/"}))});
    const std::chrono::seconds lag = cluster::seconds_since(report.delivered_us, now);
    if (lag <= lag_max) continue;
    advice.push_back(
        {Severity::info, "trigger_lags",
         fmt::format("trigger {0} is {1} min behind, and last reported {2} min ago: start it or "
                     "read its log, or clear the report with ouro api DELETE /v1/triggers/{3}/{0}",
                     report.key, lag.count() / 60,
                     cluster::seconds_since(report.reported_us, now).count() / 60, report.bucket),
         "ouro trigger TABLE --name NAME --url URL"});
  }
  return advice;
}

}  // namespace ouro::api
