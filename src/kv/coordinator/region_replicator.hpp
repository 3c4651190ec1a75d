// The sending end of replication between regions.
#pragma once

#include "kv/coordinator/region_queue.hpp"
#include "kv/coordinator/replicator.hpp"

#include <map>
#include <memory>
#include <optional>

namespace ouro::kv::writing {

/// The best relay among replicas of one region. Normally the first, so that the writes of an arc
/// arrive in their order.
std::optional<NodeId> choose_relay(const Collaborators& with, const NodeList& replicas);

/// Sends each write of one loop once to every other region, to a replica that acts as its
/// RegionRelay. If that fails, or returns too few votes, the next replica is asked. No hints are
/// kept for other regions: what does not reach one is fetched by its anti-entropy.
///
/// The listener gets only votes that the write's quorum needs, and for each replica at most one
/// final answer.
class RegionReplicator {
 public:
  RegionReplicator(HintCollaborators with, Tracer& tracer, WriteAdmission& admission,
                   Replicator::Listener listener);

  /// Queues the write's encoded frame.
  void add(const WritePtr& write);
  void flush(const Nursery::Ticket& work);
  [[nodiscard]] bool has_queued() const { return !awaited_.empty() || !others_.empty(); }
  /// Asks one more relay in each region whose votes are overdue.
  void hedge(const WritePtr& write);

 private:
  void queue(const WritePtr& write, cluster::RegionId region, bool awaited);
  void give_up(const WritePtr& write, cluster::RegionId region);
  void send(Group group, bool awaited, const Nursery::Ticket& work);
  void on_reply(GroupCall& call, bool awaited, const Result<Message>& reply);
  void on_result(const WritePtr& write, const Answer& answer, bool awaited);
  void report(const WritePtr& write, const Answer& answer);

  void pause(const PendingWrite& write, cluster::RegionId region);
  void poll_later();
  Task<void> resume_covered();

  HintCollaborators with_;
  Tracer& tracer_;
  WriteAdmission& admission_;
  Replicator::Listener listener_;
  Grouper awaited_;  // by relay: writes that wait for its votes
  Grouper others_;
  std::map<cluster::RegionId, RegionQueue> queues_;
  std::unique_ptr<Timer> poll_timer_;  // null until an arc is paused
  bool polling_ = false;
};

}  // namespace ouro::kv::writing
