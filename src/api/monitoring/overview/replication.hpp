// The state of each replica of an arc or shard, and the verdict that follows from them. Pure.
//
// The overview, the dashboard, `ouro doctor` and the metrics all show this result. A replica is
// current only on evidence: without a recent report, it is unknown.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/repair/replica_state.hpp"

#include <array>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace ouro::api {

/// From best to worst. `moving` to `down` name the worst state of a replica.
enum class ReplicationState : std::uint8_t {
  full,
  few_replicas,  ///< All are current, but there is only one, or fewer than the bucket asks for.
  moving,
  unknown,
  behind,
  rebuilding,
  down,
  unavailable,
};
inline constexpr auto replication_state_names = std::to_array<std::string_view>(
    {"full", "few_replicas", "moving", "unknown", "behind", "rebuilding", "down", "unavailable"});

constexpr ReplicationState verdict_for(kv::ReplicaState worst) {
  return worst == kv::ReplicaState::current
             ? ReplicationState::full
             : static_cast<ReplicationState>(static_cast<unsigned>(worst) + 1);
}
constexpr std::string_view name(ReplicationState state) {
  return replication_state_names.at(static_cast<std::size_t>(state));
}

/// What one node has found about the shards of a strong bucket.
struct ShardFindings {
  kv::ReplicaStates states{};
  std::set<unsigned> verified{};  ///< It leads them, and `states` covers their followers.
  std::set<unsigned> failing{};   ///< It leads them, but some requests fail.
  std::set<unsigned> stalled{};   ///< See Vitals::stalled_shards.
};

/// What is known of one member, and what it reports.
struct MemberFindings {
  bool up = true;
  bool serving = true;  ///< See cluster::is_serving().
  bool rejects_writes = false;
  bool corrupt = false;  ///< Its data may differ from what its clocks say.
  bool lacks_shard_storage = false;
  kv::ArcFindings arcs{};
  std::map<std::string, ShardFindings> shards{};  ///< By bucket.
  std::set<std::string> overdue_hints{};          ///< The names of their targets.
};

/// The arcs of the ring, or the shards of one strong bucket.
struct Partitions {
  ReplicationState state = ReplicationState::full;
  std::string sentence{};
  std::size_t total = 0;
  std::size_t current = 0;           ///< Those whose replicas are all current.
  std::set<unsigned> unavailable{};  ///< Some requests for their keys fail.
  std::size_t without_majority = 0;  ///< Shards that have too few working voters.
  kv::ReplicaStates replicas{};
};

struct Replication {
  ReplicationState state = ReplicationState::unknown;  ///< The worst of `arcs` and `shards`.
  std::string sentence{};
  Partitions arcs{};
  std::map<std::string, Partitions> shards{};  ///< By bucket.
};

/// A node that is not in `members` counts as down.
Replication judge_replication(const cluster::View& view,
                              const std::map<NodeId, MemberFindings>& members);

}  // namespace ouro::api
