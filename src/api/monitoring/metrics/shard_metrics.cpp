#include "api/monitoring/metrics/metrics_parts.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

struct ShardTotals {
  std::uint64_t leaders = 0, followers = 0, leaderless = 0, forgot = 0, stopped = 0;
  std::uint64_t degraded = 0, largest = 0, prepared = 0, splitting = 0;
  std::uint64_t history_bytes = 0, history_short = 0, clock_lead = 0;
};

ShardTotals total_shards(const strong::Report& report) {
  ShardTotals totals;
  for (const strong::ReplicaReport& replica : report.replicas) {
    if (!replica.problem.empty())
      ++totals.stopped;
    else if (replica.forgot || replica.incomplete)
      ++totals.forgot;
    else if (replica.leaderless)
      ++totals.leaderless;
    else
      ++(replica.leads ? totals.leaders : totals.followers);
    totals.degraded += replica.missing_voters > 0 ? 1 : 0;
    totals.largest = std::max(totals.largest, replica.bytes);
    if (replica.split != strong::SplitStage::none &&
        replica.split != strong::SplitStage::active_child)
      ++totals.splitting;
    totals.prepared += replica.prepared;
    totals.history_bytes += replica.history.bytes;
    totals.history_short += replica.history.is_short ? 1 : 0;
    totals.clock_lead = std::max(totals.clock_lead, replica.history.clock_lead);
  }
  return totals;
}

/// The largest tables only, so that the number of series is bounded.
void write_table_sizes(Exposition& out, const strong::Report& report) {
  constexpr std::size_t tables_max = 100;
  using Name = std::pair<std::string, std::string>;  // bucket and table
  std::map<Name, strong::ShardContents> sums;
  for (const strong::ReplicaReport& replica : report.replicas)
    for (const auto& [table, size] : replica.tables) {
      strong::ShardContents& sum = sums[{replica.bucket, table}];
      sum.keys += size.keys;
      sum.bytes += size.bytes;
    }
  std::vector<std::pair<Name, strong::ShardContents>> largest(sums.begin(), sums.end());
  std::ranges::stable_sort(largest, std::greater(),
                           [](const auto& each) { return each.second.bytes; });
  largest.resize(std::min(largest.size(), tables_max));
  out.gauge("ouro_dynamodb_table_items",
            "Items in the shards led by this node, for its 100 largest tables.");
  for (const auto& [name, size] : largest)
    out.sample(static_cast<double>(size.keys), {{"bucket", name.first}, {"table", name.second}});
  out.gauge("ouro_dynamodb_table_bytes",
            "Bytes of items in the shards led by this node, for its 100 largest tables.");
  for (const auto& [name, size] : largest)
    out.sample(static_cast<double>(size.bytes), {{"bucket", name.first}, {"table", name.second}});
}

}  // namespace

// Totals only: a series per shard would grow with the number of buckets.
void write_shards(Exposition& out, const strong::Report& report) {
  const ShardTotals totals = total_shards(report);
  out.gauge("ouro_shard_replicas", "Replicas of strong buckets' shards on this node, by state.");
  out.sample(number(totals.leaders), {{"state", "leader"}});
  out.sample(number(totals.followers), {{"state", "follower"}});
  out.sample(number(totals.leaderless), {{"state", "leaderless"}});
  out.sample(number(totals.forgot), {{"state", "forgot"}});
  out.sample(number(totals.stopped), {{"state", "stopped"}});
  out.gauge("ouro_shards_degraded", "Shards led by this node that lack a voter.");
  out.sample(number(totals.degraded));
  out.gauge("ouro_shards_splitting", "Shards led by this node that are being split.");
  out.sample(number(totals.splitting));
  out.gauge("ouro_shard_largest_bytes", "Estimated size of the largest shard led by this node.");
  out.sample(number(totals.largest));
  out.gauge("ouro_shard_prepared_transactions",
            "Prepared transactions on shards led by this node.");
  out.sample(number(totals.prepared));
  out.gauge("ouro_shard_history_bytes", "Size of the change logs of the shards led by this node.");
  out.sample(number(totals.history_bytes));
  out.gauge("ouro_shards_history_short",
            "Shards led by this node that have dropped changes before their retention ended.");
  out.sample(number(totals.history_short));
  out.gauge(
      "ouro_shard_clock_lead_seconds",
      "Largest lead of commit timestamps over the wall time, in the shards led by this node.");
  out.sample(static_cast<double>(totals.clock_lead) / 1e6);
  out.gauge("ouro_shard_log_bytes", "Memory used by the Raft logs of shards.");
  out.sample(number(report.log_bytes));
  out.gauge("ouro_shard_retained_log_bytes",
            "Log entries kept on disk for shard replicas that are behind.");
  out.sample(number(report.retained_log_bytes));
  out.counter("ouro_shard_elections_won", "Terms in which this node began to lead a shard.");
  out.sample(number(report.counters.terms));
  out.counter("ouro_shard_requests", "Requests that this node served as a shard's leader.");
  out.sample(number(report.counters.requests));
  out.counter("ouro_shard_entries", "Log entries that this node proposed as a shard's leader.");
  out.sample(number(report.counters.entries));
  out.counter("ouro_shard_snapshots", "Completed snapshot streams of shards, by direction.");
  out.sample(number(report.counters.snapshots_sent), {{"direction", "sent"}});
  out.sample(number(report.counters.snapshots_received), {{"direction", "received"}});
  out.counter("ouro_shard_catch_up_bytes",
              "Bytes streamed to this node's shard replicas, by source.");
  out.sample(number(report.counters.log_bytes_received), {{"source", "log"}});
  out.sample(number(report.counters.snapshot_bytes_received), {{"source", "snapshot"}});
  write_table_sizes(out, report);
}

}  // namespace ouro::api
