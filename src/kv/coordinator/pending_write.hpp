// A write on its way through the WritePipeline, and the groups in which it travels.
#pragma once

#include "base/work_class.hpp"
#include "kv/coordinator/coordinator_choice.hpp"
#include "kv/coordinator/write_parts.hpp"
#include "kv/model/targets.hpp"

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace ouro::kv {

class FallbackChoice;

namespace writing {

struct PendingWrite;
using WritePtr = std::shared_ptr<PendingWrite>;

/// Waits for the writes of one request that have one home loop.
struct Waiter {
  Waiter(std::span<WritePtr> all, Timer& to_wake, Instant first_alarm);
  ~Waiter();
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  std::span<WritePtr> writes;
  Timer& timer;      ///< Woken when the last write is done, or an alarm is set before `until`.
  Instant until;     ///< For which the timer is set.
  std::size_t open;  ///< Writes that are not done.
};

/// A replica of another region that was asked to relay a write.
struct RelayAttempt {
  NodeId relay{};
  Instant sent;
  bool open = true;  ///< It has not responded yet.
};

enum class Phase : std::uint8_t {
  waiting,      ///< In a queue, or in a coroutine that ends by the deadline.
  committing,   ///< Sent to its home loop, which has not returned its frame yet.
  replicating,  ///< Its votes are being counted.
  done,
};

/// Shared by the request that waits for it and by all work on it, which may outlast the response.
/// For use on one loop at a time: once it is planned, on its home loop only.
struct PendingWrite {
  PendingWrite(WriteOrder&& asked, Instant until, bool forwarded);

  // Transitions. They do nothing once the write is done; illegal ones fail a check().
  void enter(Phase next, Instant next_alarm);
  /// Enters Phase::waiting. Its alarm rings only if the step was dropped because of a shutdown.
  void await_step();
  void finish(Outcome<Written> result);
  /// Ends this write, and returns a copy that takes its place with the waiter. Replies that are
  /// still due then count for neither.
  WritePtr successor();

  /// What to tell the client if no further vote is counted.
  Outcome<Written> tally_outcome() const;

  WriteOrder order;  ///< Its `trace` is the parent of the write's spans.
  Instant deadline;
  Duration slack{};        ///< By how much its group's deadline may be earlier.
  bool from_peer = false;  ///< Forwarded by another node, which chooses the coordinator.
  bool bundled = false;    ///< Forwarded with others, whose reply waits for it.
  WorkClass work_class = current_work_class;
  Phase phase = Phase::waiting;
  Instant alarm;  ///< When its waiter must look at it next.

  // Plan and route.
  Placed placed;
  WriteDemands demands;
  Lookup lookup = Lookup::none;
  std::shared_ptr<const TypedWrite> typed;  ///< For LocalWrite::typed.
  CoordinatorChoice choice;
  std::unique_ptr<LocalObject> elsewhere;           ///< For LocalWrite::elsewhere.
  Stamp begun;                                      ///< For LocalWrite::begun.
  DotSet also_replaces;                             ///< For LocalWrite::also_replaces.
  std::shared_ptr<const ArchivedRequest> archived;  ///< For LocalWrite::archived.
  /// It has taken effect once, and missed a value. This node carries it out again, under a new dot.
  bool repeats = false;
  /// It was decided without a majority of the replicas, and their votes will not correct that.
  bool read_too_few = false;
  bool at_fallback_nodes = false;   ///< `choice` has moved on from the replicas to those.
  bool in_fallback_region = false;  ///< See fallback_region.hpp.
  /// A coordinator's clock was past the deadline, so it is forwarded without WriteOrder::not_after.
  bool clocks_differ = false;
  bool waited_for_links = false;  ///< WriteAdmission has held it back, and admitted it.
  bool may_have_missed = false;   ///< For Written::may_have_missed. Set only at the origin.

  // Commit and replicate.
  Coordinated local;
  std::unique_ptr<Answer> own_answer;  ///< Only if it arrived before `local`.
  Message frame;                       ///< `local.frame`, encoded once for all replicas.
  std::optional<Tally> tally;
  std::shared_ptr<FallbackChoice> fallbacks;  ///< Null until a replica fails or is late.
  std::vector<RelayAttempt> relays;
  bool replicas_late = false;  ///< From then on, hints count although primaries may still respond.

  // Complete.
  Waiter* waiter = nullptr;  ///< Null once the write is done or its request has ended.
  std::size_t slot = 0;      ///< In the waiter's writes.
  Journey journey;
  std::optional<Outcome<Written>> outcome;
};

/// Why the write cannot succeed with the nodes that `self` reaches; nothing if it can.
std::optional<Failure> unreachable_quorum(const PendingWrite& write, NodeId self,
                                          const Reachable& reachable);

/// Whether the write removes only what its coordinator finds: a delete without a context, or a
/// patch that removes a field or renews all. Without a primary's copy it would succeed and remove
/// nothing.
bool removes_what_it_reads(const PendingWrite& write);

/// The reachable replicas of the serving region, in the list's order. If it has none, those of the
/// other regions may coordinate a `global` write.
NodeList coordinators_of(const PendingWrite& write, NodeId self, const Reachable& reachable);
/// Whether `self`, which is no replica, is a node that may store the key.
bool may_stand_in(const Placed& placed, NodeId self);

/// Writes that share one message or one hop to a home loop.
struct Group {
  std::uint64_t destination = 0;  ///< A node's id or a loop's index.
  Instant deadline;               ///< The earliest.
  std::size_t bytes = 0;
  std::vector<WritePtr> writes;
  std::bitset<512> keys{};  ///< A filter over the key hashes of the writes.
  WorkClass work_class = WorkClass::none;
};
NodeId node_of(const Group& group);
Group group_of_one(const WritePtr& write, NodeId destination);

/// Collects the writes of one turn of the loop into groups. Pure.
///
/// A group has one deadline, trace and reply. So its writes have different keys, equal demands,
/// nearly equal deadlines, and the same trace if they are sampled. Large values, which may be
/// throttled, are not mixed with small ones.
class Grouper {
 public:
  /// More would delay other work on the loop.
  static constexpr std::size_t writes_max = 128;
  /// A larger write is a group of one. Below the limit on a message's metadata.
  static constexpr std::size_t bytes_max = std::size_t{512} << 10;

  void add(WritePtr write, std::uint64_t destination, std::size_t bytes);
  bool empty() const { return groups_.empty(); }
  std::vector<Group> take() { return std::exchange(groups_, {}); }

 private:
  std::vector<Group> groups_;
};

}  // namespace writing
}  // namespace ouro::kv
