// The writes of one term that are not applied yet, and the counters that every write carries.
#pragma once

#include "strong/leader/effects.hpp"
#include "strong/leader_memory.hpp"
#include "strong/model/commit.hpp"
#include "strong/model/log/change_log.hpp"
#include "strong/model/log/retention.hpp"
#include "strong/model/rows.hpp"
#include "strong/model/shard_clock.hpp"
#include "strong/model/txn_limits.hpp"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::strong {

/// Issues revisions, keeps the two times, logs writes and overlays them on the applied rows.
class Journal {
 public:
  struct PendingRow {
    std::optional<SharedBytes> value;
    Ticket ticket = 0;
  };

  Journal(Leadership& host, Effects& effects, LeaderMemory& memory)
      : host_(host), effects_(effects), memory_(memory) {}

  /// Resumes from the stored state. Required before any other call.
  void start(StateRow stored);
  /// In a child: continues the revisions, times and flags of its parent's current_state().
  void inherit(const StateRow& parent);
  StateRow current_state() const;
  /// `amend` may add changes to every write, unless it is empty.
  void set_amender(std::function<void(RowChanges&)> amend) { amend_ = std::move(amend); }
  /// The rows that lead watches and streams to `child`. They must be in the next write.
  RowChanges next_marker(std::uint32_t child, std::uint32_t depth);

  /// Serving time.
  ShardTime time() const { return clock_.serving_time(host_.served()); }
  /// The serving time of the last write.
  ShardTime logged_time() const { return state_.time; }
  ShardTime key_time() const { return clock_.key_time(host_.now(), host_.served()); }
  /// See ShardClock.
  ShardTime lead() const { return clock_.lead(); }
  ShardTime doubt() const { return clock_.doubt(); }
  /// Takes in the wall time. Writes do that by themselves.
  void observe_time();
  /// The anchor of key time has changed since the last write.
  bool anchor_moved() const { return anchor_moved_; }

  /// From now on events are logged, also by later leaders. For a caller that knows the bucket to be
  /// watched, and reveals position() only after the commit of last().
  void watch();
  std::uint64_t value_bytes() const { return state_.value_bytes; }
  /// Logs the deletion of ValueRows of that size.
  void delete_values(RowChanges changes, std::uint64_t bytes);
  /// Including pending writes.
  FeedPosition position() const { return head().position; }
  const LogHead& head() const { return writes_.empty() ? applied_head_ : writes_.back().head; }
  const LogHead& applied_head() const { return applied_head_; }
  ChangeLog& change_log() { return change_log_; }
  /// Logs the properties that govern the change log, if they have changed.
  void follow_properties();
  /// Logs a reset of the change log's clock, if one is due.
  void check_clock();
  /// Ticks above `floor`. Like a revision, it is durable with the next write. 0 if the floor is,
  /// and the shard has never needed a stamp.
  Stamp next_stamp(Stamp floor = 0);
  void trim(const Trim& trim);
  ShardHistory history() const { return history_of(state_, time(), host_.wall()); }

  Alarms& alarms() { return alarms_; }
  bool purging() const { return state_.purging; }
  void finish_purge();

  /// It is durable with the next write, and must not be revealed before that commits.
  Revision next_revision();
  /// Fails with overloaded or no_space if no further client write should start. `grows`: it does
  /// more than delete.
  std::optional<Failure> check_writable(bool grows) const;
  bool congested() const;
  bool is_out_of_space() const { return host_.is_out_of_space(); }
  const TxnLimits& limits() const { return limits_of(host_.properties()); }

  Ticket write(RowChanges changes);
  /// Logs the part atomically with `changes`. `old` is from an OldRowReader.
  Ticket write(Part part, const OldRows& old, RowChanges changes = {});
  Ticket last() const { return last_; }
  bool all_committed() const { return committed_ >= last_; }

  /// The latest pending change of a key row, receipt or claim; null if there is none.
  const PendingRow* pending(std::string_view key) const;

  void after_commit(Ticket ticket, Continuation next);
  /// Waits for all writes so far.
  void after_apply(Continuation next);
  /// The barrier before a response that wrote nothing: waits for the commit of what was seen, and
  /// for proof that no other leader existed when it was seen.
  void confirm(Ticket seen, Continuation next);

  void committed(Ticket ticket);
  void applied(Ticket ticket);

 private:
  using Overlay = std::map<std::string, PendingRow, std::less<>>;
  using Waiters = std::multimap<Ticket, Continuation>;
  struct PendingWrite {
    Ticket ticket = 0;
    std::size_t bytes = 0;
    LogHead head{};
    std::vector<Overlay::iterator> rows{};
  };

  void stamp_state();
  Ticket log(RowChanges changes);
  void release(Waiters& waiters, Ticket ticket);

  Leadership& host_;
  Effects& effects_;
  LeaderMemory& memory_;
  StateRow state_;
  ShardClock clock_;
  WallReading wall_;  // at the last observe_time()
  ChangeLog change_log_{state_};
  bool anchor_moved_ = false;
  Alarms alarms_;
  std::function<void(RowChanges&)> amend_;

  Ticket last_ = 0;
  Ticket committed_ = 0;
  LogHead applied_head_;
  Overlay overlay_;
  std::deque<PendingWrite> writes_;
  std::size_t pending_bytes_ = 0;
  Waiters commit_waiters_;
  Waiters apply_waiters_;
};

}  // namespace ouro::strong
