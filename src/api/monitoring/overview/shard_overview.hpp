// Finds the shards of strong buckets that have no working majority of their voters.
#pragma once

#include "api/http/json_parts.hpp"
#include "api/monitoring/overview/advice.hpp"
#include "base/node_id.hpp"
#include "cluster/state/state.hpp"

#include <functional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace ouro::api {

/// A voter works unless its node is down, or reports the replica in Vitals::stalled_shards.
/// A node that is up and did not report is assumed to work. Pure.
class ShardOverview {
 public:
  /// Takes what `node` reports about its replicas. `faults` are those in `vitals`.
  void add_vitals(NodeId node, const Json& vitals, const std::vector<NodeFault>& faults);

  /// In the order of the buckets' names.
  std::vector<ShardOutage> outages(const cluster::State& state,
                                   const std::function<bool(NodeId)>& is_up) const;

 private:
  std::set<NodeId> without_storage_;
  std::set<std::tuple<NodeId, std::string, unsigned>> stalled_;  // by node, bucket and shard
};

}  // namespace ouro::api
