#include "cli/commands/cluster_report.hpp"

#include "base/shell_words.hpp"
#include "cli/commands/region_report.hpp"
#include "cli/plural.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

namespace ouro::cli {
namespace {

using Rows = std::vector<std::vector<std::string>>;

Error not_understood() {
  return Error{ErrorCode::corruption,
               "cannot parse the response; the server may be a newer Ouro or another service"};
}

std::string or_dash(const std::string& text) { return text.empty() ? "-" : text; }

std::string name_of(const Json& name) { return name.is_string() ? name.get<std::string>() : "?"; }

std::string bytes_of(const Json& bytes) {
  return bytes.is_number() ? size_text(bytes.get<std::uint64_t>()) : "?";
}

std::string number_of(const Json& number) {
  return number.is_number() ? std::to_string(number.get<std::int64_t>()) : "-";
}

/// An estimate has no fractions of a second.
std::string estimate_text(const Json& seconds) {
  return seconds < 120 ? number_of(seconds) + " s" : duration_text(seconds.get<double>());
}

bool names(const Json& list, const std::string& name) {
  return std::ranges::any_of(list, [&name](const Json& entry) { return entry == name; });
}

std::string joined(const Json& list) {
  std::string text;
  for (const Json& name : list) text += (text.empty() ? "" : " ") + name_of(name);
  return or_dash(text);
}

std::string vote_of(const Json& group, const std::string& name) {
  if (group.at("leader") == name) return "leader";
  if (names(group.at("voters"), name) || names(group.at("outgoing"), name)) return "voter";
  return names(group.at("learners"), name) ? "learner" : "-";
}

std::string looks_of(const Json& member) {
  if (member.at("lost").get<bool>()) return "lost";
  const Json& liveness = member.at("liveness");
  if (!liveness.is_object()) return "?";
  const std::string state = liveness.at("state");
  return state == "alive" && liveness.at("degraded").get<bool>() ? "degraded" : state;
}

std::string round_trip_of(const Json& member) {
  const Json& liveness = member.at("liveness");
  if (!liveness.is_object() || !liveness.at("round_trip_us").is_number()) return "-";
  return fmt::format("{:.1f} ms", liveness.at("round_trip_us").get<double>() / 1000);
}

std::string member_table(const Json& cluster) {
  Rows rows{{"NODE", "STATUS", "LIVENESS", "ZONE", "WEIGHT", "METADATA", "EPOCH", "RTT", "BOOT",
             "HTTP", "PEER", "VERSION", "MAX-LEVEL"}};
  for (const Json& member : cluster.at("members")) {
    const std::string name = member.at("name");
    const Json& liveness = member.at("liveness");
    rows.push_back({name, member.at("status"), state_word(looks_of(member)),
                    or_dash(member.at("zone")), number_of(member.at("weight")),
                    vote_of(cluster.at("metadata"), name),
                    liveness.is_object() ? number_of(liveness.at("epoch")) : "-",
                    round_trip_of(member), number_of(member.at("boot")), member.at("http"),
                    member.at("peer"), or_dash(member.value("version", "")),
                    number_of(member.value("feature_level_max", Json()))});
  }
  add_region_column(rows, cluster.at("members"), "ZONE");
  return aligned(rows);
}

/// The cluster's feature level, and how to raise it if every member supports a higher one.
std::string feature_level_line(const Json& cluster) {
  if (!cluster.contains("feature_level")) return "";
  const std::uint32_t level = cluster.at("feature_level");
  std::optional<std::uint32_t> common;
  for (const Json& member : cluster.at("members")) {
    if (member.at("lost").get<bool>()) continue;
    const std::uint32_t supported = member.value("feature_level_max", level);
    common = std::min(common.value_or(supported), supported);
  }
  if (common.value_or(level) <= level) return fmt::format("feature level {}\n", level);
  return fmt::format(
      "feature level {}; all nodes support {}: `ouro cluster feature-level {}` raises it, and "
      "prevents a downgrade\n",
      level, *common, *common);
}

std::string action_line(const Json& action) {
  const std::string kind = action.at("action");
  const std::string node = name_of(action.at("node"));
  if (kind == "leave") return "leave    " + node;
  std::string line = kind == "replace"
                         ? fmt::format("replace  {} with {}", name_of(action.at("replaces")), node)
                         : fmt::format("{:<7}  {}", kind, node);
  const std::string zone = action.at("zone");
  line += fmt::format("  weight {}", number_of(action.at("weight")));
  if (action.contains("region")) line += "  region " + name_of(action.at("region"));
  return zone.empty() ? line : line + "  zone " + zone;
}

std::string action_lines(const Json& actions) {
  std::string text;
  for (const Json& action : actions) text += "  " + action_line(action) + "\n";
  return text;
}

std::string arcs_of(const Json& count) { return with_noun(count.get<std::uint64_t>(), "arc"); }

std::string waits_text(const Json& waits) {
  std::string text;
  for (const Json& wait : waits) {
    const std::string node = name_of(wait.at("node"));
    const std::string state = wait.at("state");
    text += text.empty() ? "; waiting for " : ", ";
    if (wait.at("for") == "hints") {
      text += node + " to deliver its hints";
    } else {
      const char* const what =
          wait.at("for") == "data" ? "to fetch" : "to acknowledge the change of";
      text += fmt::format("{} {} {}", node, what, arcs_of(wait.at("arcs")));
    }
    if (state != "alive") text += " (liveness: " + state + ")";
  }
  return text;
}

std::string shard_move_table(const Json& document) {
  const Json moves = document.value("shard_moves", Json::array());
  if (moves.empty()) return "";
  const bool has_sizes =
      std::ranges::any_of(moves, [](const Json& move) { return move.at("bytes").is_number(); });
  Rows rows{{"STRONG BUCKET", "SHARD", "MOVES TO", "LEAVES"}};
  if (has_sizes) rows.back().emplace_back("SIZE");
  for (const Json& move : moves) {
    rows.push_back({name_of(move.at("bucket")), number_of(move.at("shard")), joined(move.at("to")),
                    joined(move.at("from"))});
    if (has_sizes) rows.back().push_back(bytes_of(move.at("bytes")));
  }
  return "\n" + aligned(rows);
}

std::string change_line(const Json& change) {
  const Json& phases = change.at("phases");
  // Of nodes, unless a bucket is named; an empty name stands for the defaults.
  std::string whose;
  if (const auto bucket = change.find("bucket"); bucket != change.end() && bucket->is_string())
    whose = *bucket == "" ? " of the defaults" : " of bucket " + bucket->get<std::string>();
  std::string waits = waits_text(change.at("waits_for"));
  if (const auto shards = change.value("waits_for_shards", std::uint64_t{0}); shards > 0)
    waits += fmt::format("{}{} of strong buckets", waits.empty() ? "; waiting for " : ", and for ",
                         with_noun(shards, "shard"));
  return fmt::format("{} {}{}: {} of {} arcs done, {} copying, {} switching, {} pending{}",
                     change.at("aborting").get<bool>() ? "abort" : "change",
                     number_of(change.at("id")), whose, number_of(phases.at("after")),
                     number_of(change.at("arcs")), number_of(phases.at("write_both")),
                     number_of(phases.at("read_new")), number_of(phases.at("before")), waits);
}

std::string group_line(const Json& group) {
  const Json& leader = group.at("leader");
  std::string line =
      leader.is_string()
          ? fmt::format("metadata: leader {}, term {}; voters: {}", leader.get<std::string>(),
                        number_of(group.at("term")), joined(group.at("voters")))
          : fmt::format("metadata: no known leader; voters: {}", joined(group.at("voters")));
  const std::string problem = group.at("problem");
  return problem.empty() ? line : line + "\nmetadata: " + problem;
}

std::string node_plan_table(const Json& nodes) {
  Rows rows{{"NODE", "OWNED ARCS", "AFTER", "REPLICAS", "AFTER", "BYTES", "AFTER"}};
  for (const Json& node : nodes) {
    const Json& before = node.at("before");
    const Json& after = node.at("after");
    rows.push_back({name_of(node.at("node")), number_of(before.at("arcs")),
                    number_of(after.at("arcs")), number_of(before.at("replicas")),
                    number_of(after.at("replicas")), bytes_of(before.at("bytes")),
                    bytes_of(after.at("bytes"))});
  }
  return aligned(rows);
}

std::string link_table(const Json& links) {
  Rows rows{{"FROM", "TO", "REPLICAS", "BYTES"}};
  for (const Json& link : links)
    rows.push_back({name_of(link.at("from")), name_of(link.at("to")),
                    number_of(link.at("replicas")), bytes_of(link.at("bytes"))});
  return rows.size() > 1 ? aligned(rows) + "\n" : "";
}

std::string failures_text(const Json& count) {
  const int more = count.get<int>();
  return more < 0 ? "none (quorum not met)" : std::to_string(more);
}

std::string quorum_lines(const Json& quorums) {
  std::string text;
  for (const Json& quorum : quorums)
    text += fmt::format(
        "{}: node failures tolerated now: {} for reads, {} for writes; during the change: {}, "
        "{}\n",
        quorum.contains("regions") ? quorum_place(quorum) : "n=" + number_of(quorum.at("n")),
        failures_text(quorum.at("reads_before")), failures_text(quorum.at("writes_before")),
        failures_text(quorum.at("reads_during")), failures_text(quorum.at("writes_during")));
  return text;
}

/// Why the nodes will not hold what their weights ask for.
std::string binding_line(const Json& plan) {
  const std::string binding = plan.value("binding", "none");
  if (binding == "weights")
    return "shares: limited, because a node holds at most one replica of each arc, whatever its "
           "weight\n";
  if (binding == "zones")
    return "shares: limited by the spread of replicas across zones, which takes priority over "
           "weights\n";
  if (binding == "coarse")
    return "shares: uneven, because there are too few arcs per node (see: ouro cluster double)\n";
  return "";
}

std::string plan_lines(const Json& plan) {
  std::string text = fmt::format("plan {}  epoch {}\n{}\n", plan.at("hash").get<std::string>(),
                                 number_of(plan.at("epoch")), action_lines(plan.at("actions")));
  const Json& seconds = plan.at("seconds");
  text += fmt::format("{} to move; {} to copy, {}{}\n\n", arcs_of(plan.at("arcs")),
                      with_noun(plan.at("replicas").get<std::uint64_t>(), "replica"),
                      plan.at("bytes").is_number() ? bytes_of(plan.at("bytes")) : "size unknown",
                      seconds.is_number() ? ", in about " + estimate_text(seconds) : "");
  text += node_plan_table(plan.at("nodes")) + binding_line(plan) + "\n" +
          link_table(plan.at("links")) + quorum_lines(plan.at("quorums")) + region_plan_lines(plan);
  text += shard_move_table(plan);
  for (const Json& warning : plan.at("warnings"))
    text += "warning: " + warning.get<std::string>() + "\n";
  return text;
}

}  // namespace

Result<std::string> cluster_text(std::string_view json) try {
  const Json cluster = Json::parse(json);
  std::string text = fmt::format(
      "cluster {}  epoch {}  reported by {}\n{}\n{}\n{}", cluster.at("cluster").get<std::string>(),
      number_of(cluster.at("epoch")), name_of(cluster.at("self")),
      group_line(cluster.at("metadata")), feature_level_line(cluster), member_table(cluster));
  text += region_tables(cluster);
  if (cluster.contains("replication"))
    text += "\n" + escaped(cluster.at("replication").value("sentence", "")) + "\n";
  const Json& staged = cluster.at("staged");
  if (!staged.empty()) text += "\nstaged (see: ouro cluster plan):\n" + action_lines(staged);
  const Json& change = cluster.at("change");
  if (change.is_object())
    text += "\n" + change_line(change) + "\n" + action_lines(change.at("actions"));
  return text + shard_move_table(cluster);
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> shard_moves_text(std::string_view json) try {
  return shard_move_table(Json::parse(json));
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> with_versions(std::string_view json, std::string_view overview_json) try {
  Json cluster = Json::parse(json);
  const Json overview = Json::parse(overview_json);
  for (Json& member : cluster.at("members"))
    for (const Json& node : overview.at("nodes"))
      if (node.at("id") == member.at("id") && node.value("version", Json()).is_string())
        member["version"] = node.at("version");
  if (overview.contains("region_links")) cluster["region_links"] = overview.at("region_links");
  if (overview.contains("replication")) cluster["replication"] = overview.at("replication");
  return cluster.dump() + "\n";
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> joiners_text(std::string_view json) try {
  const Json cluster = Json::parse(json);
  Json joins = Json::array();
  for (const Json& action : cluster.at("staged"))
    if (action.at("action") == "join" || action.at("action") == "replace") joins.push_back(action);
  std::string text = joins.empty() ? "no node is waiting to join\n" : action_lines(joins);
  const Json& members = cluster.at("members");
  if (members.empty()) return not_understood();
  return text +
         fmt::format(
             "\n"
             "To add a node, run: {}\n"
             "(on another machine, add --bind ADDRESS, and --security-dir or --insecure)\n"
             "Then: ouro cluster plan\n",
             shell_command({"ouro", "serve", "--join",
                            members.front().at("peer").get<std::string>(), "--data-dir", "DIR"}));
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> plan_text(std::string_view json) try {
  const Json plan = Json::parse(json);
  return plan_lines(plan) + "\nTo apply it: " +
         shell_command(
             {"ouro", "cluster", "commit", "--plan", plan.at("hash").get<std::string>()}) +
         "\n";
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> imagined_text(std::string_view json) try {
  return plan_lines(Json::parse(json));
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> applied_text(std::string_view json) try {
  const Json applied = Json::parse(json);
  return applied.at("what").get<std::string>() + "\n";
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> doubling_text(std::string_view json) try {
  const Json doubling = Json::parse(json);
  return fmt::format(
      "The ring has {} for {}; doubling gives {}.\n"
      "No data moves: each owner keeps both halves of its arcs. This cannot be undone.\n",
      arcs_of(doubling.at("arcs")), with_noun(doubling.at("nodes").get<std::uint64_t>(), "node"),
      number_of(doubling.at("arcs_after")));
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> remaining_text(std::string_view json) try {
  const Json document = Json::parse(json);
  const Json left = document.value("remaining", Json::object());
  if (left.value("arcs", 0U) == 0) return std::string();
  std::string text = "remaining: " + arcs_of(left.at("arcs"));
  if (const Json bytes = left.value("bytes", Json()); bytes.is_number())
    text += ", " + bytes_of(bytes);
  if (const Json total = left.value("total_bytes", Json()); total.is_number())
    text += " of " + bytes_of(total);
  if (left.value("stalled", false)) {
    Json nodes = Json::array();
    for (const Json& node : left.at("nodes"))
      if (node.value("stalled", false)) nodes.push_back(node.at("node"));
    return text + ", stalled" + (nodes.empty() ? "" : " on " + joined(nodes));
  }
  const Json seconds = left.value("seconds", Json());
  if (!seconds.is_number()) return text + ", time unknown";
  const bool moves_shards = !document.value("shard_moves", Json::array()).empty();
  return text + ", about " + estimate_text(seconds) + (moves_shards ? " (excluding shards)" : "");
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> obstacles_text(std::string_view json) try {
  const Json document = Json::parse(json);
  std::string text;
  for (const Json& node : document.at("nodes")) {
    std::map<std::string, int> arcs;  // by what is in their way
    for (const Json& arc : node.value("incoming", Json::array()))
      if (const std::string problem = arc.at("problem"); !problem.empty()) ++arcs[problem];
    for (const auto& [problem, count] : arcs)
      text += fmt::format("  {}, {}: {}\n", name_of(node.at("node")), arcs_of(count), problem);
  }
  return text;
} catch (const Json::exception&) {
  return not_understood();
}

Result<ChangeResult> change_result(std::string_view json, std::uint64_t id) try {
  const Json cluster = Json::parse(json);
  const Json& running = cluster.at("change");
  if (cluster.at("epoch") < id || (running.is_object() && running.at("began") <= id))
    return ChangeResult::pending;
  for (const Json& change : cluster.value("ended_changes", Json::array())) {
    if (change.at("began") > id || change.at("ended") < id) continue;
    if (change.at("outcome") == "completed") return ChangeResult::completed;
    if (change.at("outcome") == "rolled_back") return ChangeResult::rolled_back;
    if (change.at("outcome") == "partial") return ChangeResult::partial;
  }
  return ChangeResult::unknown;
} catch (const Json::exception&) {
  return not_understood();
}

Result<ChangeProgress> change_progress(std::string_view json) try {
  const Json cluster = Json::parse(json);
  const Json& change = cluster.at("change");
  if (!change.is_object())
    return ChangeProgress{
        false, "no topology change in progress (epoch " + number_of(cluster.at("epoch")) + ")"};
  return ChangeProgress{true, change_line(change)};
} catch (const Json::exception&) {
  return not_understood();
}

}  // namespace ouro::cli
