// One term in which this node leads a shard: the Leadership that its machine runs on.
#pragma once

#include "base/work_tracker.hpp"
#include "raft/core.hpp"
#include "strong/host/host_context.hpp"
#include "strong/machine.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

namespace ouro::strong {

class Replica;
class ServingClock;

/// For use on the host's loop. Owned by its replica; tasks and jobs refer to it weakly.
class LeaderTerm final : public Leadership, public std::enable_shared_from_this<LeaderTerm> {
 public:
  LeaderTerm(const Replica& replica, TermFacts facts, std::shared_ptr<const Rows> rows);
  ~LeaderTerm() override;

  /// Creates the machine.
  void start();
  /// Stops and destroys it.
  void stop();
  ShardMachine& machine() { return *machine_; }
  /// Tracks the calls of transactions that write.
  WorkTracker& writers() { return writers_; }

  /// Gives `core`, which leads in this term, the waiting writes and the waiting ReadIndex.
  void propose(raft::Core& core);
  /// Tells the machine what has been committed, confirmed and applied.
  void notify(raft::Core& core, raft::Index visible);
  /// Whether every write is committed and every confirmation delivered.
  bool is_idle() const { return committed_ == written_ && confirmations_.empty(); }

  const TermFacts& facts() const override { return facts_; }
  const cluster::BucketProperties& properties() const override { return *assignment_.properties; }
  const cluster::StrongBucket& bucket() const override { return *assignment_.bucket; }
  cluster::IndexDefinitions indexes() const override {
    return assignment_.view->indexes(*assignment_.name);
  }
  Epoch epoch() const override { return assignment_.view->epoch(); }
  const cluster::TableSet* tables() const override {
    return assignment_.view->tables(*assignment_.name);
  }
  const GroupSizes* group_sizes() const override;
  /// A restore stores what the bucket has accepted before.
  bool is_over_quota() const override {
    return host_.parts.metadata.is_over_quota(*assignment_.name, properties()) &&
           assignment_.view->restore_locks(*assignment_.name).empty();
  }
  cluster::RestoreLocks restore_locks() const override {
    const cluster::View& view = *assignment_.view;
    if (!view.has_restore_locks()) return {};
    return view.restore_locks(*assignment_.name);
  }
  Instant now() const override { return host_.now(); }
  Duration served() const override;
  WallReading wall() const override { return host_.parts.wall(); }
  std::shared_ptr<const Rows> rows() const override { return rows_; }
  std::shared_ptr<LeaderBudget> budget() const override { return host_.leader_budget; }
  Ticket write(std::vector<RowChange> changes) override;
  Ticket proposed() const override { return proposed_; }
  Status writable() const override;
  bool is_out_of_space() const override;
  std::uint64_t log_limit() const override;
  bool has_room_for(std::size_t bytes) const override;
  void confirm(std::move_only_function<void()> done) override;
  void offload(Job job, std::move_only_function<void()> done) override;
  void offload_steps(SteppedJob job, Instant deadline, StepsDone done) override;
  void send(unsigned shard, SharedBytes request, Instant deadline, Respond done) override;
  void request_era() override;
  void pace(std::size_t bytes, std::move_only_function<void()> done) override;
  bool acquire_copy_slot() override;
  void release_copy_slot() override;
  void report_split(unsigned depth) override;

 private:
  struct Logged {
    raft::Index index;
    Ticket ticket;
  };
  struct Confirmation {
    std::uint64_t read;  ///< The first ReadIndex that began after it was requested.
    std::move_only_function<void()> done;
  };

  static Task<void> carry(std::weak_ptr<LeaderTerm> term, Task<Result<SharedBytes>> call,
                          Respond done);
  static Task<void> finish_after(std::weak_ptr<LeaderTerm> term, Task<void> wait,
                                 std::uint64_t job);
  void cut_entry();
  /// Returns what any thread calls to have `done` run on this loop, if the term lasts.
  Job await_job(std::move_only_function<void()> done);
  void finish_job(std::uint64_t job);
  void request_turn();

  HostContext& host_;
  const Replica& replica_;
  // These two belong to the replica, which keeps them current.
  const Assignment& assignment_;
  const ServingClock& serving_clock_;
  const Duration served_before_;  // at the last write of an earlier term
  const TermFacts facts_;
  const std::shared_ptr<const Rows> rows_;

  std::deque<std::vector<RowChange>> waiting_;  // not in an entry yet
  SharedBytes entry_;                           // cut, and not accepted by Raft yet
  std::deque<Logged> uncommitted_, unapplied_;
  Ticket written_ = 0, cut_ = 0, proposed_ = 0, committed_ = 0;

  std::deque<Confirmation> confirmations_;
  std::uint64_t next_read_ = 1;
  bool wants_read_ = false;

  std::map<std::uint64_t, std::move_only_function<void()>> jobs_;
  std::uint64_t next_job_ = 0;
  Instant next_era_request_ = Instant::min();
  Instant next_split_report_ = Instant::min();
  WorkTracker writers_;
  bool stopped_ = false;
  std::unique_ptr<ShardMachine> machine_;  // last: it refers to this object
};

}  // namespace ouro::strong
