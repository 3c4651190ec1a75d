#include "api/monitoring/overview/shard_overview.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {

void ShardOverview::add_vitals(NodeId node, const Json& vitals,
                               const std::vector<NodeFault>& faults) {
  if (std::ranges::count(faults, "shard_storage", &NodeFault::code) > 0)
    without_storage_.insert(node);
  const auto buckets = vitals.find("stalled_shards");
  if (buckets == vitals.end() || !buckets->is_object()) return;
  for (const auto& bucket : buckets->items())
    for (const Json& shard : bucket.value())
      if (shard.is_number_unsigned()) stalled_.emplace(node, bucket.key(), shard.get<unsigned>());
}

std::vector<ShardOutage> ShardOverview::outages(const cluster::State& state,
                                                const std::function<bool(NodeId)>& is_up) const {
  std::vector<ShardOutage> found;
  for (const auto& [name, bucket] : state.strong) {
    if (bucket.phase != cluster::StrongPhase::active) continue;
    ShardOutage outage{name, 0, bucket.shards.size()};
    for (unsigned shard = 0; shard < bucket.shards.size(); ++shard) {
      const std::vector<NodeId>& voters = bucket.shards[shard].voters;
      const auto working = std::ranges::count_if(voters, [&](NodeId node) {
        return is_up(node) && !without_storage_.contains(node) &&
               !stalled_.contains({node, outage.bucket, shard});
      });
      if (!voters.empty() && 2 * working <= std::ssize(voters)) ++outage.unavailable;
    }
    if (outage.unavailable > 0) found.push_back(std::move(outage));
  }
  return found;
}

}  // namespace ouro::api
