// How runs of nodes that ended come to take no more room in clocks (rule R14).
//
// When boots ended the cluster's leader seals them: from that epoch on nothing that was begun
// earlier is let in anywhere. Then it asks all members until every owner of every arc has durably
// seen the same of them, has the same rests, and nobody keeps hints; twice, so that nothing can
// have been on its way between two answers. Then the log says that they are closed, and every owner
// counts all their dots as seen. Nothing hurries: an absent member only makes it wait.
#pragma once

#include "cluster/administration.hpp"
#include "kv/model/closed_boots.hpp"
#include "kv/repair/agreement.hpp"
#include "kv/repair/repair_limits.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

namespace ouro::kv {

/// For use on one data loop of a node. Does something only where the leader is. Borrows its parts.
class BootCloser final : public Worker {
 public:
  struct Parts {
    cluster::Administration& administration;
    const cluster::Metadata& metadata;
    Loop& loop;
    PeerHandler& self;  ///< Answers for this node.
    NodeId node{};
    CloserLimits limits = {};
  };
  explicit BootCloser(Parts parts);

 private:
  Task<WorkerStep> step() override;
  Task<Status> close_boots();
  Task<bool> leads();
  bool is_time(const cluster::State& state);
  Task<Result<std::vector<cluster::ArcDigest>>> agreed(std::shared_ptr<const cluster::State> state);
  Task<Status> propose(cluster::CommandBody body);

  Parts parts_;
  Epoch epoch_ = 0;  // of the cluster when it changed last
  Instant since_{};
  Epoch closed_at_ = 0;                  // of the latest closing
  std::optional<Instant> closing_seen_;  // when this run learned of it
};

/// The commands that tell the log of the proof, each of a size that it takes.
std::vector<cluster::CloseBoots> closing_commands(Epoch sealed,
                                                  std::vector<cluster::ArcDigest> digests);

}  // namespace ouro::kv
