#include "api/monitoring/overview/replication_json.hpp"

#include "api/monitoring/documents/hints_json.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

/// Arcs or shards, by node and state.
using GroupedStates = std::map<std::pair<NodeId, kv::ReplicaState>, std::vector<unsigned>>;

GroupedStates grouped_states(const kv::ReplicaStates& states) {
  GroupedStates groups;
  for (const auto& [replica, state] : states)
    groups[{replica.first, state}].push_back(replica.second);
  return groups;
}

kv::ReplicaStates parse_states(const Json& groups) {
  kv::ReplicaStates states;
  for (const auto& [group, partitions] : groups.get<GroupedStates>())
    for (const unsigned partition : partitions)
      note_state(states, group.first, partition,
                 group.second > kv::ReplicaState::down ? kv::ReplicaState::unknown : group.second);
  return states;
}

Json partitions_json(const Partitions& all, const cluster::View& view) {
  Json replicas = Json::array();
  for (const auto& [group, partitions] : grouped_states(all.replicas))
    replicas.push_back({{"node", node_name(group.first, view)},
                        {"state", name(verdict_for(group.second))},
                        {"partitions", partitions}});
  return {{"state", name(all.state)},
          {"sentence", all.sentence},
          {"total", all.total},
          {"current", all.current},
          {"unavailable", all.unavailable},
          {"replicas", std::move(replicas)}};
}

}  // namespace

Json findings_json(const MemberFindings& findings) {
  Json shards = Json::array();
  for (const auto& [bucket, found] : findings.shards)
    shards.push_back({{"bucket", bucket},
                      {"states", grouped_states(found.states)},
                      {"verified", found.verified},
                      {"failing", found.failing}});
  return {{"arc_count", findings.arcs.arc_count},
          {"states", grouped_states(findings.arcs.states)},
          {"shards", std::move(shards)},
          {"overdue_hints", findings.overdue_hints}};
}

MemberFindings parse_findings(const Json& vitals) try {
  MemberFindings findings;
  if (!vitals.is_object()) return findings;
  findings.rejects_writes = !vitals.value("storage_problem", "").empty();
  for (const Json& fault : vitals.value("faults", Json::array())) {
    const std::string code = fault.value("code", "");
    if (code == "shard_storage") findings.lacks_shard_storage = true;
    if (code == "storage_corrupt" || code == "replicas_differ") findings.corrupt = true;
  }
  const Json stalled = vitals.value("stalled_shards", Json::object());
  for (const auto& [bucket, shards] : stalled.items())
    shards.get_to(findings.shards[bucket].stalled);
  const Json& report = vitals.at("replicas");
  report.at("arc_count").get_to(findings.arcs.arc_count);
  findings.arcs.states = parse_states(report.at("states"));
  report.at("overdue_hints").get_to(findings.overdue_hints);
  for (const Json& bucket : report.at("shards")) {
    ShardFindings& found = findings.shards[bucket.at("bucket").get<std::string>()];
    found.states = parse_states(bucket.at("states"));
    bucket.at("verified").get_to(found.verified);
    bucket.at("failing").get_to(found.failing);
  }
  return findings;
} catch (const Json::exception&) {
  return {};
}

Json replication_json(const Replication& replication, const cluster::View& view) {
  Json shards = Json::object();
  for (const auto& [bucket, all] : replication.shards) shards[bucket] = partitions_json(all, view);
  return {{"state", name(replication.state)},
          {"sentence", replication.sentence},
          {"arcs", partitions_json(replication.arcs, view)},
          {"shards", std::move(shards)}};
}

}  // namespace ouro::api
