// What the replicas on one data loop share.
#pragma once

#include "base/histogram.hpp"
#include "cluster/state/view.hpp"
#include "kv/flow/value_throttle.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"
#include "strong/host/replica_store.hpp"
#include "strong/leader_memory.hpp"
#include "strong/report.hpp"
#include "strong/router.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace ouro::cluster {
class Administration;
}

namespace ouro::kv {
class ForegroundGovernor;
}

namespace ouro::strong {

constexpr Duration host_tick = std::chrono::milliseconds(50);
constexpr unsigned shard_heartbeat_ticks = 2;
constexpr unsigned shard_election_ticks = 20;
/// The LeaderBudget is a multiple of HostParts::log_bytes. Its minimum holds the largest
/// transaction with all that it reads.
constexpr std::size_t leader_budget_per_log_byte = 4, leader_budget_min = std::size_t{64} << 20;

/// All references outlive the host. The functions are called on its loop.
struct HostParts {
  Loop& loop;
  const cluster::Metadata& metadata;
  cluster::Administration& administration;
  NodeId self{};
  MachineFactory make_machine{};
  Lane& read_lane;
  std::size_t log_bytes = 0;  ///< Memory for the Raft logs on this loop.
  std::function<void(bool warning, const std::string& line)> log{};
  /// A replica found that this node's disk has lost acknowledged entries.
  std::function<void()> rolled_back{};
  std::function<WallReading()> wall{};
  std::uint64_t boot = 0;  ///< See TermFacts::boot.
  /// See strong/factory.hpp. Called on the read lane.
  std::optional<std::uint64_t> (*client_bytes)(std::string_view, std::string_view) = nullptr;
  std::uint64_t retained_log_bytes = 0;  ///< The least limit of a LogRetention.
};

/// What a host needs before it can have replicas.
struct HostStorage {
  ShardDisk disk{};
  Lane* upkeep_lane = nullptr;  ///< Runs jobs in order; they may take long.
  /// The node's database of ordinary buckets. It is on the same disk and has the larger reserve.
  engine::Db* data = nullptr;
  kv::BatchPacer pacer{};  ///< Of the writes to `disk`. All hosts of a node get copies of one.
};

/// For messages.
inline std::string name_in_view(const cluster::View& view, NodeId id) {
  const cluster::Node* const node = view.node(id);
  return node != nullptr ? node->name : "node " + std::to_string(to_integer(id));
}

/// One shard in one view of the metadata. The pointers are into the view.
struct Assignment {
  std::shared_ptr<const cluster::View> view{};
  const std::string* name = nullptr;
  const cluster::StrongBucket* bucket = nullptr;
  const cluster::ShardPlacement* placement = nullptr;
  const cluster::BucketProperties* properties = nullptr;
};

/// For use on its loop only.
struct HostContext {
  explicit HostContext(HostParts given)
      : parts(std::move(given)), nursery(parts.loop.executor(), parts.loop.clock()) {
    leader_budget->capacity =
        std::max(leader_budget_per_log_byte * parts.log_bytes, leader_budget_min);
  }

  Instant now() const { return parts.loop.clock().now(); }
  engine::Db& db() const { return *storage.disk.db; }
  bool is_full() const { return !writable && writable.error().code == ErrorCode::no_space; }

  HostParts parts;
  HostStorage storage;
  Router* router = nullptr;
  kv::ForegroundGovernor* governor =
      nullptr;                        ///< Paces snapshot streams, with the loop's transfers.
  Histogram* sync_latency = nullptr;  ///< Of durable writes; may be null.
  std::function<void(ShardId)> request_turn;  ///< Advances that replica soon.
  Status writable;                            ///< As this node's databases say.
  bool declines = false;                      ///< This node should not lead.
  /// A leader has written so many bytes, which its next turn proposes.
  std::function<void(ShardId, std::size_t)> logged;
  std::set<NodeId> declining_peers;
  std::set<NodeId> full_peers;     ///< Those of them that have reported a full disk.
  std::size_t log_share = 0;       ///< Memory for the log of one replica.
  unsigned streams = 0;            ///< Being sent.
  std::optional<ShardId> copying;  ///< The parent that has this loop's copy slot.
  bool closing = false;
  HostCounters counters;
  std::shared_ptr<LeaderBudget> leader_budget = std::make_shared<LeaderBudget>();
  Nursery nursery;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::strong
