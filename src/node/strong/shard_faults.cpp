#include "node/strong/shard_faults.hpp"

#include "api/monitoring/overview/reported_fault.hpp"
#include "base/feature.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace ouro::node {
namespace {

struct ShardFaultKind {
  const char* code;
  const char* text;  // precedes the shard
  bool (*applies)(const strong::ReplicaReport&);
  bool transient;
};

template <strong::SplitStage Stage>
bool is_in_stage(const strong::ReplicaReport& replica) {
  return replica.split == Stage;
}

constexpr std::array<ShardFaultKind, 12> shard_fault_kinds{{
    {"shard_diverged", "has stopped its replica of",
     [](const strong::ReplicaReport& replica) { return replica.diverged; }, false},
    {"shard_stopped", "cannot run its replica of",
     [](const strong::ReplicaReport& replica) {
       return !replica.problem.empty() && !replica.diverged;
     },
     false},
    {"shard_unavailable", "knows no leader of",
     [](const strong::ReplicaReport& replica) {
       return replica.leaderless && !replica.forgot && !replica.diverged;
     },
     false},
    {"shard_forgot", "waits for a leader to admit its new or reset replica of",
     [](const strong::ReplicaReport& replica) { return replica.forgot; }, true},
    {"shard_incomplete", "has lost rows to corruption, and waits for a snapshot of",
     [](const strong::ReplicaReport& replica) { return replica.incomplete; }, false},
    {"shard_value_corrupt",
     "cannot repair corrupt values (start the other replicas, or overwrite or delete the keys "
     "whose reads fail) in",
     [](const strong::ReplicaReport& replica) { return replica.corrupt_values; }, false},
    {"shard_split_stalled", "cannot read the rows that it must move or delete to split",
     is_in_stage<strong::SplitStage::read_error>, false},
    {"shard_doubling_stalled", "has made no progress for a minute in the split of",
     [](const strong::ReplicaReport& replica) { return replica.split_stalled; }, false},
    {"shard_doubling_lost", "lacks the metadata of a doubling, which must be repeated, for",
     is_in_stage<strong::SplitStage::unplaced_child>, false},
    {"shard_rows_lost", "lacks the keys of a lost doubling, and needs a forced recovery, in",
     is_in_stage<strong::SplitStage::lost_rows>, false},
    {"history_short",
     "has dropped changes before their retention ended (raise history_mib, or free disk space) in",
     [](const strong::ReplicaReport& replica) { return replica.history.is_short; }, false},
    {"shard_clock_ahead", "dates commits more than a minute ahead of the wall time in",
     [](const strong::ReplicaReport& replica) {
       return replica.history.clock_lead > strong::clock_lead_max;
     },
     false},
}};

std::string shards_command(const strong::ReplicaReport& replica) {
  return shell_command(with_operands({"ouro", "bucket", "shards"}, {replica.bucket}));
}

// Recommends a doubling, unless one is running.
void add_large_shards(const strong::Report& report, const cluster::View& view,
                      std::vector<api::NodeFault>& faults) {
  const auto is_large = [&view](const strong::ReplicaReport& replica) {
    if (replica.bytes <= strong::shard_bytes_warning) return false;
    const cluster::StrongBucket* const bucket = view.strong(replica.bucket);
    return bucket != nullptr && !bucket->is_growing();
  };
  const auto first = std::ranges::find_if(report.replicas, is_large);
  if (first == report.replicas.end()) return;
  api::NodeFault fault{
      "shard_large",
      fmt::format("has more than 4 GiB in shard {} of bucket {}", first->shard, first->bucket),
      shards_command(*first)};
  if (const auto count = std::ranges::count_if(report.replicas, is_large); count > 1)
    fault.text += fmt::format(" (and {} more)", count - 1);
  const unsigned doubled = 2 * view.strong(first->bucket)->count();
  if (doubled <= cluster::shards_max)
    fault.fix = shell_command(with_operands({"ouro", "bucket", "set"},
                                            {first->bucket, fmt::format("shards={}", doubled)}));
  faults.push_back(std::move(fault));
}

// No leader will ever admit a reset replica that is the only one.
void add_reset_sole_replicas(const strong::Report& report, const cluster::View& view,
                             std::vector<api::NodeFault>& faults) {
  const auto first = std::ranges::find_if(report.replicas, [&view](const auto& replica) {
    const cluster::StrongBucket* const bucket = view.strong(replica.bucket);
    return replica.forgot && bucket != nullptr && replica.shard < bucket->shards.size() &&
           bucket->shards[replica.shard].replicas.size() == 1;
  });
  if (first == report.replicas.end()) return;
  faults.push_back(
      {.code = "shard_needs_recovery",
       .text = fmt::format("has the only replica of shard {} of bucket {}, which was repaired or "
                           "restored and may lack writes: recover the bucket to keep what is left",
                           first->shard, first->bucket),
       .fix = shell_command(
           with_operands({"ouro", "bucket", "recover"}, {first->bucket}, {"--accept-data-loss"}))});
}

// One fault for each voter, so that the reports of all leaders about it can be merged.
void add_missing_voters(const strong::Report& report, std::vector<api::NodeFault>& faults) {
  std::map<std::string, std::vector<const strong::ReplicaReport*>> missed_in;
  for (const strong::ReplicaReport& replica : report.replicas)
    for (const std::string& name : replica.missing_names) missed_in[name].push_back(&replica);
  for (const auto& [name, replicas] : missed_in) {
    const strong::ReplicaReport& first = *replicas.front();
    std::string text = fmt::format("{}{} is down or behind in shard {} of bucket {}",
                                   api::about_another_node, name, first.shard, first.bucket);
    if (replicas.size() > 1) text += fmt::format(" (and {} more)", replicas.size() - 1);
    faults.push_back({.code = "shard_degraded",
                      .text = text,
                      .fix = shards_command(first),
                      .transient = true,
                      .about = name});
  }
}

}  // namespace

std::vector<api::NodeFault> shard_faults(const strong::Report& report, const cluster::View& view) {
  std::vector<api::NodeFault> faults;
  for (const ShardFaultKind& kind : shard_fault_kinds) {
    const auto first = std::ranges::find_if(report.replicas, kind.applies);
    if (first == report.replicas.end()) continue;
    std::string text =
        fmt::format("{} shard {} of bucket {}", kind.text, first->shard, first->bucket);
    if (const auto count = std::ranges::count_if(report.replicas, kind.applies); count > 1)
      text += fmt::format(" (and {} more)", count - 1);
    if (!first->problem.empty()) text.append(": ").append(first->problem);
    faults.push_back({kind.code, text, shards_command(*first), false, kind.transient});
  }
  add_reset_sole_replicas(report, view, faults);
  add_large_shards(report, view, faults);
  add_missing_voters(report, faults);
  return faults;
}

}  // namespace ouro::node
