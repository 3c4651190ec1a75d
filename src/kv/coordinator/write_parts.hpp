// What writes that go alone and writes that go together have in common. For the write path only.
#pragma once

#include "base/function.hpp"
#include "kv/coordinator/write_terms.hpp"
#include "kv/hints/hint_collaborators.hpp"
#include "kv/journey.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/write_quorum.hpp"
#include "kv/replica/home_store.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/inbox.hpp"
#include "runtime/tracer.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace ouro::kv {

class StandIns;

namespace writing {

/// What the client asked for; the rest is as the bucket says at the write's epoch.
struct Asked {
  std::optional<unsigned> w;
  WriteTerms terms;
};

/// Of one replica to one write.
struct Answer {
  NodeId node{};
  Status status;
  std::optional<NodeId> holder{};  ///< Who has a hint for the node, which has not taken it.
  Duration time{};                 ///< That it took.
  bool early = false;              ///< Only of the holder: the node may still take it itself.
};
using Answers = Inbox<Answer>;
using Hear = UniqueFunction<void(Answer)>;

/// A write on its way to the disks of its coordinator and the others.
struct Spreading {
  KeyName name;
  Asked asked;
  Placed placed;
  WriteDemands demands;
  Coordinated local;
  Instant deadline;
  std::shared_ptr<Answers> answers;  ///< In which this node's own comes as well.
  Journey* journey;
  bool removes = false;
};
ApplyOrder apply_order(const Spreading& job);

/// A frame for one other replica.
struct Letter {
  NodeId node{};
  Message frame;
  Instant deadline;
  Tracer& tracer;
  TraceContext trace;
};

/// Sends it. What the replica does not take is kept for it. Goes on after the client was answered,
/// so a slow replica still gets the write.
Task<void> send(HintCollaborators with, Letter letter, std::shared_ptr<StandIns> stand_ins,
                Hear hear);

/// When a write that still has too few replicas is given to stand-ins. Nobody waits for so long who
/// is just busy (kv/flow/door.hpp): a disk stands still, or will not be heard of in time.
inline Instant time_for_stand_ins(Instant now, Instant deadline) {
  return now + (deadline - now) / 4;
}
/// Keeps the write for a replica that has not answered yet.
Task<void> stand_in_early(std::shared_ptr<StandIns> stand_ins, NodeId node, Instant deadline,
                          Hear hear);

/// How the answers to one write add up.
class Tally {
 public:
  Tally(const Placed& placed, const Asked& asked, const WriteDemands& demands, NodeId self);

  void take(const Answer& answer);
  /// Is there anything to wait for? (A new epoch's frame is made of what is durable here: where
  /// replicas refused because of the epoch that must be waited for.)
  bool open() const;
  /// A replica refused because of the epoch.
  bool stale() const { return stale_; }
  /// The other nodes that have not answered.
  const std::vector<NodeId>& waited_for() const { return waited_for_; }
  const JointQuorum& quorum() const { return quorum_; }

 private:
  JointQuorum quorum_;
  std::vector<NodeId> waited_for_;
  NodeId self_;
  bool removed_;       // this node, from the cluster
  bool here_ = false;  // durable on this node
  bool stale_ = false;
};

/// The other nodes that must have the write.
std::vector<NodeId> others(const cluster::Replicas& replicas, NodeId self);

/// The order as its coordinator carries it out; takes its value. Failure: bad_context.
Outcome<LocalWrite> local_write(WriteOrder& order, const Placed& placed,
                                const WriteDemands& demands);

/// A refusal that certainly left nothing behind: another replica must coordinate, or the same under
/// a newer view.
bool not_let_in(const Error& error);

/// What to say of a write whose coordinator was asked and did not answer. Nothing: it has certainly
/// not heard of it.
std::optional<Failure> lost_on_its_way(const Error& error);
/// The same, where what it answered makes no sense.
Failure unreadable(const Error& error);

}  // namespace writing
}  // namespace ouro::kv
