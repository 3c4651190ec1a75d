// Decides whether a node whose storage has failed exits, so that its supervisor restarts it. Pure.
//
// Only reopening a failed database makes it writable, but the node still serves reads, and the
// restart may fail. So it exits only if the cluster can do without it, and only once.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/view.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

/// The rest of the cluster, as one node sees it.
struct Survivors {
  std::set<NodeId> healthy;  ///< Other members that are up and report no problem of their own.
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing_voters{};  ///< While the metadata voters are being changed.
};

/// Names the metadata, or a bucket with data on `self`, for which the healthy members have no
/// quorum. Empty if they can serve everything.
std::string data_that_needs(NodeId self, const cluster::View& view, const Survivors& survivors);

struct RestartVerdict {
  bool exit = false;
  std::string remedy{};  ///< For the operator.
};

class RestartPolicy {
 public:
  /// For so long the other members must be able to serve everything. Nodes that fail together hear
  /// of each other within this time.
  static constexpr Duration confirmation_time = std::chrono::seconds(10);
  /// A failure this soon after a restart counts as recurring.
  static constexpr Duration probation_time = std::chrono::hours(1);

  /// `restarted`: the previous run ended with failed storage, or without a shutdown.
  RestartPolicy(Instant started, bool restarted);

  /// Call regularly from the failure on. `needed_for` is the result of data_that_needs().
  /// `recorded`: the next run will know that it is a restart.
  RestartVerdict look(const std::string& needed_for, bool recorded, Instant now);

 private:
  Instant probation_end_;
  std::optional<Instant> failed_at_;
  std::optional<Instant> dispensable_since_;
};

}  // namespace ouro::node
