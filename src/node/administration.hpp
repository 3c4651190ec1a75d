// The operator's door of a node: from any loop to the control loop.
#pragma once

#include "base/lane.hpp"
#include "cluster/administration.hpp"
#include "kv/flow/pace.hpp"
#include "node/control.hpp"
#include "runtime/semaphore.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace ouro::node {

class AutopilotPeer;

/// Borrows its parts; plans are made on `lane`, for they take up to seconds.
class NodeAdministration final : public cluster::Administration {
 public:
  /// `bytes_per_second`: at which this node, and so the others too, takes arcs in; 0: no limit.
  NodeAdministration(Loop& control_loop, Control& control, Lane& lane,
                     std::uint64_t bytes_per_second)
      : loop_(control_loop),
        control_(control),
        lane_(lane),
        bytes_per_second_(bytes_per_second),
        plans_(1, plans_waiting_max) {}

  /// On the control loop.
  /// `pace` holds for each of `loops`. `region_rate` limits transfers to another region; 0: none.
  void set_rate(kv::Pace::Limits pace, std::size_t loops, std::uint64_t region_rate);
  void set_autopilot(AutopilotPeer& peer) { autopilot_ = &peer; }

  std::shared_ptr<const cluster::State> state() const override;
  std::shared_ptr<const cluster::LivenessView> liveness() const override;
  Task<raft::GroupStatus> group() override;
  Task<std::vector<cluster::IncomingArc>> incoming() override;
  Task<Result<cluster::Applied>> carry_out(cluster::CommandBody body, std::string who,
                                           Instant deadline) override;
  Task<Result<cluster::Applied>> take_over(std::set<NodeId> lost, Instant deadline) override;
  Task<Status> catch_up(Instant deadline) override;
  Task<void> announce(Epoch epoch, Instant deadline) override;
  Task<Result<cluster::TopologyPlan>> plan(Instant deadline) override;
  Task<Result<cluster::TopologyPlan>> plan_with(Planner planner, Instant deadline) override;
  Task<cluster::Outstanding> outstanding(Instant deadline) override;
  Task<Result<cluster::AutopilotReport>> autopilot(Instant deadline) override;
  Task<Result<cluster::Applied>> commit(std::uint64_t hash, std::string who,
                                        Instant deadline) override;

 private:
  /// Each may take seconds: whoever came after these would wait in vain.
  static constexpr std::size_t plans_waiting_max = 3;

  // On the control loop.
  Task<raft::GroupStatus> group_here();
  Task<std::vector<cluster::IncomingArc>> incoming_here();
  Task<Result<cluster::Applied>> propose_here(cluster::CommandBody body, std::string who,
                                              Instant deadline);
  Task<cluster::PlanKnowledge> knowledge(Instant deadline, bool fresh);
  Task<Result<cluster::TopologyPlan>> plan_here(Instant deadline);
  Task<Result<cluster::TopologyPlan>> plan_with_here(Planner planner, Instant deadline);
  Task<cluster::Outstanding> outstanding_here(Instant deadline);
  Task<Result<cluster::Applied>> commit_here(std::uint64_t hash, std::string who, Instant deadline);

  Loop& loop_;
  Control& control_;
  Lane& lane_;
  AutopilotPeer* autopilot_ = nullptr;  // set before any request is served
  std::uint64_t bytes_per_second_;
  std::uint64_t region_bytes_per_second_ = 0;
  LoopSemaphore plans_;
  /// What the last plan that this node showed would commit: the log judges by its hash whether it
  /// still fits, so it need not be made again.
  cluster::CommitPlan shown_;
};

}  // namespace ouro::node
