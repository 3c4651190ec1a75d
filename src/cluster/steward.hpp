// What the leader of the metadata group does besides leading: it keeps the group's members in step
// with the cluster's, and carries the running change on.
//
// Everything it does follows from the state and is proposed as a command, so it may stop at any
// step and another leader goes on.
#pragma once

#include "cluster/departures.hpp"
#include "cluster/planning/voters.hpp"
#include "cluster/replicated_metadata.hpp"
#include "cluster/sightings.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <map>
#include <memory>
#include <set>
#include <vector>

namespace ouro::cluster {

/// For use on the control loop. Borrows its parts. Runs on every node and does something only where
/// the leader is. Call wake() when the state or the liveness changes.
class Steward final : public Worker {
 public:
  struct Parts {
    ReplicatedMetadata& metadata;
    const Sightings& sightings;
    Loop& loop;
    NodeId self;
  };
  explicit Steward(Parts parts);

  Task<void> close() override;

 private:
  Task<WorkerStep> step() override;
  WorkerStep change_status();
  Task<void> keep_members();
  Task<void> resign_if_sick();
  std::vector<ring::Arc> next_arcs(const State& state, const ArcLists& lists) const;
  VoterHealth health_of(NodeId node, Instant now) const;
  Task<void> carry_on_change();
  Task<void> release_buckets();
  void ask_for_words(const std::map<NodeId, Epoch>& needed);
  Task<void> ask_for_word(NodeId node, Epoch epoch);
  Task<void> propose(CommandBody body);

  Parts parts_;
  std::map<NodeId, Epoch> applied_;        // as each node said
  std::set<NodeId> asked_;                 // whose answer is under way
  std::map<NodeId, Instant> gone_since_;   // members of the group that are none of the cluster
  std::map<Epoch, Instant> held_since_;    // buckets, by the epochs of their holds
  Status outcome_;                         // of the proposals of the current step
  std::shared_ptr<const State> observed_;  // by the last step, during a change
  Instant advanced_at_{};                  // of the change
  Departures departures_;
};

}  // namespace ouro::cluster
