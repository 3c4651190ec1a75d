// What do the documents about the cluster and its changes look like?
//
// Pure: what a node knows in, JSON out. Nodes are named as people name them.
#pragma once

#include "api/admin/shard_sizes.hpp"
#include "api/http/json.hpp"
#include "api/http/json_parts.hpp"
#include "cluster/administration.hpp"
#include "cluster/planning/shard_moves.hpp"
#include "runtime/clock.hpp"
#include "strong/report.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ouro::api {

/// What one node knows of the cluster at one moment.
struct ClusterLook {
  std::shared_ptr<const cluster::State> state;
  std::shared_ptr<const cluster::LivenessView> liveness;
  raft::GroupStatus group;
  NodeId self{};
  Instant now;
  WallTime wall = 0;   ///< The same moment.
  bool https = false;  ///< The scheme of members' URLs.
};

/// Members, the metadata group, what is staged, the running change and the newest of the audit.
std::string cluster_json(const ClusterLook& look, const Reachable& reachable);

/// What committing would do. Bytes and seconds that nobody knows are null.
std::string plan_json(const cluster::State& state, const cluster::TopologyPlan& plan,
                      const ShardSizes& sizes = {});

/// What comes to this node, what the running change has still to copy, and its arcs that are under
/// way anywhere.
std::string transfers_json(const ClusterLook& look,
                           const std::vector<cluster::IncomingArc>& incoming,
                           const cluster::Outstanding& left, const ShardSizes& sizes = {});

/// The document "incoming": what comes to a node, for whoever asks about all nodes.
std::string incoming_json(const cluster::State& state,
                          const std::vector<cluster::IncomingArc>& incoming,
                          const strong::Report& shards = {});

/// What keys with each N could still do while `down` are.
Json outage_json(const cluster::State& state, WallTime as_of, const std::set<NodeId>& down);

/// What doubling the arcs would do: {"arcs","arcs_after","nodes"}
std::string doubling_json(const cluster::State& state, std::uint32_t arcs_after);

/// {"epoch","changed","what"}
std::string applied_json(const cluster::Applied& applied);

}  // namespace ouro::api
