// Estimates how long a topology change takes, by what the background throttle charges for it.
#include "cluster/planning/topology_plan.hpp"

#include <algorithm>
#include <cmath>

namespace ouro::cluster {
namespace {

/// Without clients the throttle (kv/flow/pace.hpp) gains an eighth every quarter of a second:
/// 4 ln(1.125).
constexpr double throttle_growth = 0.471;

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

void add_transfer(TransferCosts& costs, const PlanKnowledge& knowledge, unsigned family,
                  ring::Arc arc, const ReplicaCopy& copy) {
  const std::uint64_t bytes = figure_of(knowledge.sizes, family, arc);
  const std::uint64_t sent = bytes + figure_of(knowledge.overheads, family, arc);
  costs.throttled[copy.from] += sent;
  costs.throttled[copy.to] += sent + bytes;  // the receiver reads the arc again for its checksum
  if (copy.remote) costs.remote[copy.to] += bytes;
}

std::optional<std::uint64_t> transfer_seconds(const TransferCosts& costs,
                                              const PlanKnowledge& knowledge) {
  if (knowledge.sizes.empty()) return std::nullopt;
  double longest = 0;
  for (const auto& [node, cost] : costs.throttled) {
    const auto known = knowledge.rates.find(node);
    const TransferRate rate =
        known != knowledge.rates.end()
            ? known->second
            : TransferRate{knowledge.bytes_per_second, knowledge.bytes_per_second};
    if (rate.limit == 0) return std::nullopt;
    longest = std::max(longest, seconds_at(rate, cost));
  }
  if (const auto limit = static_cast<double>(knowledge.region_bytes_per_second); limit > 0)
    for (const auto& [node, bytes] : costs.remote)
      longest = std::max(longest, static_cast<double>(bytes) / limit);
  return static_cast<std::uint64_t>(longest) + 1;
}

}  // namespace ouro::cluster
