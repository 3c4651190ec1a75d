// Estimates how long a topology change takes, by what the background throttle charges for it.
#include "cluster/planning/topology_plan.hpp"

#include <algorithm>
#include <cmath>

namespace ouro::cluster {
namespace {

/// Without clients the throttle (kv/flow/pace.hpp) gains an eighth every quarter of a second:
/// 4 ln(1.125).
constexpr double throttle_growth = 0.471;
/// What one loop can merge, however small the keys are.
constexpr double loop_keys_per_second = 100'000;

std::uint64_t figure_of(const std::map<unsigned, std::vector<std::uint64_t>>& figures, unsigned n,
                        ring::Arc arc) {
  const auto at = figures.find(n);
  return at != figures.end() && arc < at->second.size() ? at->second[arc] : 0;
}

double seconds_at(TransferRate rate, std::uint64_t cost) {
  const auto limit = static_cast<double>(rate.limit);
  const double initial = std::clamp(static_cast<double>(rate.initial), 1.0, limit);
  const double rising = std::min(static_cast<double>(cost), (limit - initial) / throttle_growth);
  return std::log1p(rising * throttle_growth / initial) / throttle_growth +
         (static_cast<double>(cost) - rising) / limit;
}

}  // namespace

ReplicaSize replica_size(const PlanKnowledge& knowledge, unsigned family, ring::Arc arc) {
  return {figure_of(knowledge.sizes, family, arc), figure_of(knowledge.keys, family, arc)};
}

void add_transfer(TransferCosts& costs, ring::Arc arc, const ReplicaCopy& copy, ReplicaSize size) {
  for (const NodeId node : {copy.from, copy.to}) {
    TransferLoad& load = costs[node];
    load.moved.bytes += size.bytes;
    load.moved.keys += size.keys;
    load.arcs.insert(arc);
  }
  costs[copy.to].received_keys += size.keys;
  if (copy.remote) costs[copy.to].remote_bytes += size.bytes;
}

std::optional<std::uint64_t> transfer_seconds(const TransferCosts& costs,
                                              const PlanKnowledge& knowledge) {
  if (knowledge.sizes.empty()) return std::nullopt;
  double longest = 0;
  for (const auto& [node, load] : costs) {
    const auto known = knowledge.rates.find(node);
    const TransferRate rate =
        known != knowledge.rates.end()
            ? known->second
            : TransferRate{knowledge.bytes_per_second, knowledge.bytes_per_second};
    if (rate.limit == 0) return std::nullopt;
    // An arc has one home loop, so few arcs leave loops idle.
    const std::uint64_t loops = std::max(rate.loops, 1U);
    const std::uint64_t busy = std::min<std::uint64_t>(loops, load.arcs.size());
    const std::uint64_t cost = load.moved.bytes + load.moved.keys * knowledge.key_cost;
    const double merging = static_cast<double>(load.received_keys) / loop_keys_per_second;
    longest = std::max(
        {longest, seconds_at(rate, cost * loops / busy), merging / static_cast<double>(busy)});
    if (const auto limit = static_cast<double>(knowledge.region_bytes_per_second); limit > 0)
      longest = std::max(longest, static_cast<double>(load.remote_bytes) / limit);
  }
  return static_cast<std::uint64_t>(longest) + 1;
}

}  // namespace ouro::cluster
