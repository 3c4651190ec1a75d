// Gathers the facts for cluster::decide(), and carries out its decisions.
#pragma once

#include "base/published.hpp"
#include "cluster/planning/autopilot.hpp"
#include "node/autopilot/autopilot_peer.hpp"
#include "node/autopilot/mark_keeper.hpp"
#include "runtime/worker.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace ouro::kv {
class Hints;
}

namespace ouro::node {

class Control;

/// Runs on every node's control loop, and decides only on the metadata leader. Borrows its parts.
class Autopilot final : public Worker {
 public:
  struct Parts {
    World& world;
    Control& control;
    const Storage& storage;
    const NodeConfig& config;
    const kv::RebuildGate& rebuilding;
    kv::Hints& hints;  ///< Of data loop 0.
    /// Writes an action or a refusal to the audit log.
    std::function<void(const std::string& what, bool refused)> audit;
  };

  explicit Autopilot(Parts parts);
  void start() override;
  Task<void> close() override;

  AutopilotPeer& peer() { return peer_; }
  /// That of the last decision; empty unless this node is the leader. Any thread.
  [[nodiscard]] cluster::AutopilotReport own_report() const { return *report_.share(); }

 private:
  using StatePtr = std::shared_ptr<const cluster::State>;
  using PlanCache = std::map<std::uint64_t, Result<cluster::NextOwners>>;

  Task<WorkerStep> step() override;
  void stand_by();
  cluster::AutopilotFacts gather_facts(const cluster::State& state);
  Task<void> measure_space();
  Task<std::set<NodeId>> find_damaged();
  Task<void> measure_disks(Duration timeout, cluster::SpaceFacts& space);
  Task<void> measure_disk(NodeId node, Instant deadline, cluster::SpaceFacts& space);
  Task<Status> carry_out(cluster::CommandBody body);
  void publish(cluster::AutopilotReport report);
  void log_action(const std::string& what) const;
  void start_proof(const StatePtr& state, const std::set<NodeId>& needed);
  Task<void> prove(StatePtr state, NodeId node);
  Task<Status> confirm_all(const std::set<NodeId>& nodes, Epoch epoch);

  Parts parts_;
  Loop& loop_;
  MarkKeeper marks_;
  AutopilotPeer peer_;
  Published<cluster::AutopilotReport> report_;
  std::optional<Instant> leading_since_;
  std::shared_ptr<PlanCache> plans_ = std::make_shared<PlanCache>();  // used on the plan lane
  std::optional<cluster::SpaceFacts> space_;
  Instant measured_at_{};
  std::map<NodeId, cluster::Proof> proofs_;
  NodeId last_proof_{};
  Duration proof_timeout_;
  bool proving_ = false;
};

}  // namespace ouro::node
