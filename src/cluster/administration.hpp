// What an operator may see of the cluster and do to it.
#pragma once

#include "cluster/apply/apply.hpp"
#include "cluster/liveness.hpp"
#include "cluster/planning/autopilot_report.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"
#include "raft/group.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster {

/// An arc on its way to this node.
struct IncomingArc {
  ring::Arc arc = 0;
  Epoch session = 0;
  std::vector<NodeId> sources;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  Duration since{};     ///< How long ago it was begun.
  std::string problem;  ///< Why it was begun again last; empty: all is well.
  double fraction = 0;  ///< How much of the arc has arrived, from 0 to 1.
};

/// May be used from any loop of the node.
class Administration {
 public:
  virtual ~Administration() = default;

  /// As this node knows them; never null.
  virtual std::shared_ptr<const State> state() const = 0;
  virtual std::shared_ptr<const LivenessView> liveness() const = 0;
  virtual Task<raft::GroupStatus> group() = 0;
  virtual Task<std::vector<IncomingArc>> incoming() = 0;

  /// Has the leader carry a command through. Errors: apply()'s refusals; timeout, while there is no
  /// leader; connection_lost: not known, look at the state.
  virtual Task<Result<Applied>> carry_out(CommandBody body, std::string who, Instant deadline) = 0;

  /// Takeover::run().
  virtual Task<Result<Applied>> take_over(std::set<NodeId> lost, Instant deadline) = 0;

  /// Waits until this node has applied all that was committed before the call. Error timeout.
  virtual Task<Status> catch_up(Instant deadline) = 0;
  /// Waits until every reachable member has applied `epoch`, or until the deadline.
  virtual Task<void> announce(Epoch epoch, Instant deadline) = 0;

  /// What committing all that is staged would do, made of the newest state. Errors:
  /// plan_change()'s; timeout; would_block: too many plans are asked for.
  virtual Task<Result<TopologyPlan>> plan(Instant deadline) = 0;
  /// Runs on another thread, so it must own what it reads.
  using Planner = std::function<Result<TopologyPlan>(const PlanKnowledge&)>;
  /// Any other plan, from what is known of the members now. Errors: the planner's; would_block.
  virtual Task<Result<TopologyPlan>> plan_with(Planner planner, Instant deadline) = 0;
  /// What the running change has still to copy, as far as the members tell in time.
  virtual Task<Outstanding> outstanding(Instant deadline) = 0;
  /// The metadata leader's report; empty if the autopilot is off. An error if no leader responds.
  virtual Task<Result<AutopilotReport>> autopilot(Instant deadline) = 0;
  /// Commits the plan if it is still the one of that hash; error stale_epoch if it is not.
  virtual Task<Result<Applied>> commit(std::uint64_t hash, std::string who, Instant deadline) = 0;
};

}  // namespace ouro::cluster
