// Creates, inspects, recovers and drops strong buckets.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/view.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"
#include "strong/split_stage.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong {

enum class ShardState : std::uint8_t { ok, moving, unavailable, incoming };

struct ShardStatus {
  unsigned shard = 0;
  ShardState state = ShardState::unavailable;
  std::optional<NodeId> leader{};
  std::optional<std::uint64_t> term{};
  std::vector<NodeId> voters{};  ///< As the metadata has them if there is no leader.
  std::vector<NodeId> learners{};
  std::optional<std::uint64_t> bytes{};  ///< An estimate of the size of its rows.
  std::optional<std::uint64_t> prepared{};
  std::vector<NodeId> lagging{};  ///< The voters that do not respond, or are behind the leader.
  ring::Token first_token = 0;
  bool incoming = false;  ///< As in cluster::ShardPlacement, also without a leader.
  SplitStage split = SplitStage::none;
  /// Of the keys and their values alone.
  std::optional<std::uint64_t> client_bytes{};
};

/// The end of a replica's log. Of two positions, the greater has all that was committed at the
/// lesser.
struct LogPosition {
  cluster::Era group = 0;
  std::uint64_t term = 0;
  std::uint64_t index = 0;

  auto operator<=>(const LogPosition&) const = default;
};

/// The state of a wait for one node's replicas. Admin::find_lag() updates it.
struct CatchUp {
  struct Shard {
    std::optional<LogPosition> goal{};  ///< The leader's, when one was first seen.
    std::optional<Instant> leaderless_since{};
    bool done = false;
  };
  NodeId node{};
  std::map<std::pair<cluster::Era, unsigned>, Shard> shards{};  ///< By first era and number.
};

/// A replica that has not caught up.
struct ShardLag {
  std::string bucket{};
  unsigned shard = 0;
  std::optional<Duration> leaderless{};  ///< For how long no leader has responded.
};

/// What every operation needs.
struct AdminRequest {
  std::string bucket{};
  std::string who{};  ///< For the audit of the metadata.
  Instant deadline{};
  std::uint64_t basis = 0;  ///< Of a creation: cluster::CreateStrong::basis.
};

/// Whether the name has eventually consistent keys or hints on any member. An error if too many
/// do not respond.
using KeyCheck = std::function<Task<Result<cluster::BucketContent>>()>;

/// One per data loop, for use on that loop only. Besides the errors named, every change can fail
/// like cluster::Administration::carry_out(). To change n, ttl or value_max, propose SetBucket.
class Admin {
 public:
  virtual ~Admin() = default;

  /// Succeeds once every shard has a leader. `has_keys` is called before and after the name is
  /// suspended. Errors: exists (it has keys), busy (a member is silent, or the name is being
  /// changed), invalid_argument (a property rule or the limit on replicas), timeout (also if the
  /// bucket was created and is not usable yet).
  virtual Task<Status> create(AdminRequest request, cluster::BucketProperties properties,
                              KeyCheck has_keys) = 0;
  /// Succeeds once every shard is sealed and the name is an ordinary one again. After the error
  /// timeout the drop continues. Error not_found: no such strong bucket.
  virtual Task<Status> drop(AdminRequest request) = 0;
  /// Returns the members that have applied `epoch`, and have stored the eventually consistent
  /// writes that they accepted before. Unreachable ones are not asked.
  virtual Task<std::set<NodeId>> drain(Epoch epoch, Instant deadline) = 0;
  /// Asks the replicas, for 2.5 seconds at most. Error not_found: no such strong bucket.
  virtual Task<Result<std::vector<ShardStatus>>> status(AdminRequest request) = 0;
  /// Surveys the shards that want `wait.node` as a voter, and returns those in which it does not
  /// vote yet or lacks entries that the leader had at the first survey. Call it until none is left.
  /// After the deadline or a stop request it asks no further, and returns the rest as lagging.
  virtual Task<std::vector<ShardLag>> find_lag(CatchUp& wait, Instant deadline,
                                               std::stop_token stop) = 0;
  /// Forces every shard that has lost its majority for good into a new group, and returns them.
  /// Errors: denied (no shard qualifies, or a replica is neither reachable nor declared lost),
  /// not_found.
  virtual Task<Result<std::vector<unsigned>>> recover(AdminRequest request) = 0;
};

}  // namespace ouro::strong
