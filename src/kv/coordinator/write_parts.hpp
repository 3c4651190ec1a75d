// The pure decisions of the write pipeline: counting votes, and what its failures mean.
#pragma once

#include "kv/coordinator/write_terms.hpp"
#include "kv/journey.hpp"
#include "kv/model/node_list.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/write_quorum.hpp"
#include "kv/replica/local_write.hpp"
#include "kv/wire/wire.hpp"

#include <optional>
#include <span>

namespace ouro::kv::writing {

/// Of one replica to one write.
struct Answer {
  NodeId node{};
  Status status;
  std::optional<NodeId> holder{};  ///< Who has a hint for the node, which has not taken it.
  Duration time{};                 ///< That it took.
  bool early = false;              ///< Only of the holder: the node may still take it itself.
  DotSet context{};                ///< As FrameResult::context.
};

/// How the answers to one write add up.
class Tally {
 public:
  Tally(const Placed& placed, const WriteDemands& demands, NodeId self);

  void take(const Answer& answer);
  /// Is there anything to wait for? (A new epoch's frame is made of what is durable here: where
  /// replicas refused because of the epoch that must be waited for.)
  bool open() const;
  /// A replica refused because of the epoch.
  bool stale() const { return stale_; }
  /// The other nodes that have not answered.
  const NodeList& waited_for() const { return waited_for_; }
  const JointQuorum& quorum() const { return quorum_; }
  /// The contexts of the votes that reported a value which the write has missed; empty if none did.
  const DotSet& missed() const { return missed_; }

 private:
  JointQuorum quorum_;
  NodeList waited_for_;
  DotSet missed_;
  NodeId self_;
  bool sloppy_;        // hints are votes
  bool removed_;       // this node, from the cluster
  bool here_ = false;  // durable on this node
  bool stale_ = false;
};

/// The nodes of both lists but `self`, each once.
NodeList other_replicas(const cluster::Replicas& replicas, NodeId self);
NodeList in_region(const cluster::View& view, NodeList nodes, cluster::RegionId region);
/// Whether another node must have the write.
bool has_others(const cluster::Replicas& replicas, NodeId self);
/// Approximate encoded size.
std::size_t size_of(const WriteOrder& order);

/// Empty if the idempotency key is opaque.
SessionTag session_tag(const WriteTerms& terms);
/// Whether the write is a first attempt that is older than its timeout, of which `left` remains.
/// Its client may have sent a retry since, which only a majority is sure to know of.
bool is_delayed(const SessionTag& tag, WallTime now, Duration left);

/// The order as its coordinator carries it out. Failure: bad_context.
Outcome<LocalWrite> local_write(const WriteOrder& order, const Placed& placed,
                                const WriteDemands& demands);

/// The cluster changed under a write that began at `epoch`.
Failure stale_epoch(Epoch epoch, bool indeterminate);
/// The coordinator was down, and leaves the write to a replica that need not catch up first.
Failure still_behind();
/// A removal without a context could read no primary replica.
Failure nothing_to_remove_from();
/// With the code on which the origin tries the next coordinator.
Failure left_to_next(Failure failure);
/// Of a write that its home loop did not queue, or failed to make durable.
Failure commit_failure(const Error& error, const Lateness& lateness, const Placed& placed,
                       const WriteDemands& demands);
/// What to say of a write whose coordinator was asked and did not answer. Nothing: it has certainly
/// not heard of it.
std::optional<Failure> lost_on_its_way(const Error& error);
/// The same, where what it answered makes no sense.
Failure unreadable(const Error& error);

}  // namespace ouro::kv::writing
