// One replica of a shard: a Raft core, its rows, and its leader's duties.
#pragma once

#include "raft/core.hpp"
#include "strong/host/host_context.hpp"
#include "strong/host/log_retention.hpp"
#include "strong/host/serving_clock.hpp"
#include "strong/host/shard_wire.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::strong {

class LeaderTerm;
class RowCounter;
class ShardLeader;
class SnapshotReceiver;
class ValueRepair;

/// For use on the host's loop. The host advances it in turns: advance(), stage(), then queued()
/// unless the engine refused the batch, and written() when the batch is done.
class Replica final : public std::enable_shared_from_this<Replica> {
 public:
  /// The replica's part in one engine batch.
  struct Write {
    DiskPosition position;
    bool has_ready = false;
    bool must_sync = false;
  };

  /// A stream that is being sent needs the log from its position on.
  struct StreamPin {
    raft::Index next = 0;     ///< The first entry to keep on disk.
    std::uint64_t bytes = 0;  ///< applied_bytes() at that entry.
    bool in_memory = false;   ///< The stream is ending: the log must not be compacted.
  };

  Replica(HostContext& host, ShardId id, Assignment assignment, StoredReplica stored);
  ~Replica();

  void assign(Assignment assignment);
  void step(raft::Packet packet, const SpaceAdvice& advice = {},
            const RetentionAdvice& retention = {});
  void tick();
  /// Proposes, notifies the machine, and collects what to write.
  void advance();
  /// Nothing if there is nothing to write.
  std::optional<Write> stage(engine::Batch& batch);
  void queued(const Write& write);
  void written(const Write& write);
  /// Takes the packets to send. Snapshots are not among them: they start streams.
  std::vector<raft::Packet> take_packets();
  /// Begins to delete the applied entries that no member needs. Returns false while a later call
  /// could delete more. The newest entry stays.
  bool trim_log();
  /// It takes no further part. With a `problem`, that is reported until the node restarts.
  void stop(std::string problem = {});

  /// Null unless it leads and accepts requests.
  LeaderTerm* serving_term() const;
  /// 0 if none is known.
  NodeId leader() const { return stopped_ ? raft::no_node : core_.leader(); }
  bool is_stopped() const { return stopped_; }
  /// See AppliedState::incomplete. It still votes and acknowledges entries.
  bool is_incomplete() const { return visible_.incomplete; }
  /// The other members whose last packet said so of themselves.
  std::set<NodeId>& incomplete_peers() { return incomplete_peers_; }
  /// Whether the engine has none of its writes in progress.
  bool is_quiet() const;
  /// See Leadership::writable().
  Status writable() const;
  /// See Leadership::is_out_of_space().
  bool is_out_of_space() const;
  /// Whether the other voters are a majority that is known to have `bytes` to spare.
  bool followers_can_spare(std::uint64_t bytes) const;
  /// From its leader.
  const SpaceAdvice& advice() const { return advice_; }
  /// For a follower; empty unless this replica leads.
  SpaceAdvice advice_for(NodeId node) const;
  /// What to send with one of its packets. Only heartbeats carry advice.
  RetentionAdvice retention_for(const raft::Packet& packet) const;
  raft::Index first_stored() const { return position_.first; }
  std::uint64_t retained_bytes() const { return retention_.bytes(); }
  /// Errors: stale_epoch for a sender of another group or an earlier term, no_space.
  Status accepts_stream(raft::GroupId sender_group, raft::Term sender_term) const;
  /// Whether it has fallen behind, the group does without it, and the leader's rows are clearly
  /// smaller than its own. On a full disk it can then get the deletes only by starting afresh.
  bool has_outgrown_leader() const;
  std::string title() const;
  ReplicaSurvey survey() const;
  ReplicaReport report() const;
  /// Whether its split is in another stage than at the last call.
  bool take_stage_change();

  HostContext& host() const { return host_; }
  ShardId id() const { return id_; }
  Era group() const { return static_cast<Era>(core_.hard().group); }
  /// The latest epoch in which it is known to have been needed.
  Epoch epoch() const { return std::max(header_.epoch, position_.applied.control.placement); }
  const Assignment& assignment() const { return assignment_; }
  raft::Core& core() { return core_; }
  /// What reads of the engine see, at least.
  const AppliedState& visible() const { return visible_; }
  /// The same once all queued writes are done.
  const AppliedState& queued_state() const { return position_.applied; }
  std::uint64_t applied_bytes() const { return applied_bytes_; }
  std::map<NodeId, StreamPin>& pins() { return pins_; }
  const ServingClock& serving_clock() const { return serving_clock_; }
  SnapshotReceiver& receiver() { return *receiver_; }
  ValueRepair& value_repair() { return *value_repair_; }

  /// The size of the rows, as measured when the given entry was applied.
  void set_size(std::uint64_t bytes, ShardContents contents, raft::Index index);
  /// Null unless it leads or may have to be evicted.
  const std::shared_ptr<RowCounter>& row_counter() const { return row_counter_; }
  /// See Leadership::group_sizes().
  const GroupSizes* group_sizes() const;
  /// The next tick starts a new count.
  void discard_row_counter() { row_counter_.reset(); }

 private:
  void follow_role();
  void keep_row_counter();
  bool is_log_pinned() const;
  void compact();
  /// Leaves at least `kept` bytes of the log in memory.
  void compact_keeping(std::size_t kept);
  void advise_retention();
  bool installs_snapshot() const;
  raft::Index keep_from() const;
  void free_retained_log();
  static Task<void> discard_retained_log(std::shared_ptr<Replica> replica);
  void watch_for_rollback();
  static Task<void> mark_and_readmit(std::shared_ptr<Replica> replica, raft::Packet readmission);

  HostContext& host_;
  const ShardId id_;
  Assignment assignment_;
  const ReplicaHeader header_;
  DiskPosition position_;  // after all queued writes
  AppliedState visible_;
  raft::Core core_;

  std::vector<raft::Entry> committed_;  // taken from the core, and not queued yet
  std::optional<raft::Ready> ready_;    // the same
  unsigned writes_in_progress_ = 0;
  std::uint64_t applied_bytes_ = 0;
  std::uint64_t compacted_at_ = 0;  // applied_bytes_ then

  LogRetention retention_;
  raft::Index inherited_match_ = 0;  // assumed of followers that have not responded in this term
  raft::Index discardable_end_;      // RetainedLog::end, as the engine has written it
  raft::Index discarded_end_ = 0;    // of the latest attempt
  bool discarding_ = false;

  std::map<NodeId, StreamPin> pins_;
  bool throttled_ = false;
  SplitStage split_stage_ = SplitStage::none;
  SpaceAdvice advice_;
  std::uint64_t ticks_ = 0;
  ServingClock serving_clock_;
  Instant leader_seen_;
  std::uint64_t forgot_;
  std::optional<std::string> unmarked_instance_;  // see StoredReplica
  bool marking_ = false, marking_failed_ = false;
  std::shared_ptr<RowCounter> row_counter_;
  std::optional<std::uint64_t> bytes_;
  ShardContents contents_;  // measured with bytes_
  raft::Index measured_at_ = 0;
  bool stopped_ = false;
  std::string problem_;
  std::unique_ptr<SnapshotReceiver> receiver_;
  std::unique_ptr<ValueRepair> value_repair_;
  std::set<NodeId> incomplete_peers_;
  std::unique_ptr<ShardLeader> leader_;  // while it leads
};

}  // namespace ouro::strong
