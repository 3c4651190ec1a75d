#include "node/strong/shard_faults.hpp"

#include "api/monitoring/overview/reported_fault.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace ouro::node {
namespace {

struct ShardFaultKind {
  const char* code;
  const char* text;  // precedes the shard
  bool (*applies)(const strong::ReplicaReport&);
  bool transient;
};

constexpr std::array<ShardFaultKind, 5> shard_fault_kinds{{
    {"shard_stopped", "cannot run its replica of",
     [](const strong::ReplicaReport& replica) { return !replica.problem.empty(); }, false},
    {"shard_unavailable", "knows no leader of",
     [](const strong::ReplicaReport& replica) { return replica.leaderless && !replica.forgot; },
     false},
    {"shard_forgot", "waits for a leader to admit its new or reset replica of",
     [](const strong::ReplicaReport& replica) { return replica.forgot; }, true},
    {"shard_degraded", "down or behind in",
     [](const strong::ReplicaReport& replica) { return replica.missing_voters > 0; }, true},
    {"shard_large", "has more than 4 GiB in",
     [](const strong::ReplicaReport& replica) {
       return replica.bytes > strong::shard_bytes_warning;
     },
     false},
}};

}  // namespace

std::vector<api::NodeFault> shard_faults(const strong::Report& report, const std::string& problem) {
  std::vector<api::NodeFault> faults;
  if (!problem.empty())
    faults.push_back({"shard_storage", "has trouble with its strong buckets: " + problem,
                      "ouro cluster status"});
  for (const ShardFaultKind& kind : shard_fault_kinds) {
    const auto first = std::ranges::find_if(report.replicas, kind.applies);
    if (first == report.replicas.end()) continue;
    std::string text =
        fmt::format("{} shard {} of bucket {}", kind.text, first->shard, first->bucket);
    if (std::string_view(kind.code) == "shard_degraded")
      text = fmt::format("{}{} {} {}", api::about_another_node,
                         fmt::join(first->missing_names, " and "),
                         first->missing_names.size() == 1 ? "is" : "are", text);
    if (const auto count = std::ranges::count_if(report.replicas, kind.applies); count > 1)
      text += fmt::format(" (and {} more)", count - 1);
    if (!first->problem.empty()) text.append(": ").append(first->problem);
    faults.push_back(
        {kind.code, text, "ouro bucket shards " + first->bucket, false, kind.transient});
  }
  return faults;
}

}  // namespace ouro::node
