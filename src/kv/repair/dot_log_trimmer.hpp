// Keeps the dot log of one home loop small, and measures what remains.
#pragma once

#include "kv/repair/owned_arcs.hpp"
#include "kv/repair/repair_parts.hpp"
#include "kv/replica/log_retention.hpp"
#include "runtime/nursery.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <set>

namespace ouro::kv {

/// For use on the home loop only. Borrows its arguments, and keeps its results in the arcs'
/// ledgers.
class DotLogTrimmer {
 public:
  DotLogTrimmer(const RepairParts& parts, OwnedArcs& arcs) : parts_(parts), arcs_(arcs) {}

  /// Starts a round over the journal and one over all arcs, each unless the last is still running.
  void start_round(Nursery& nursery);
  /// A running round ends after its current arc.
  void pause(bool paused) { paused_ = paused; }
  /// A running round ends after its current batch.
  void stop() { stopping_ = true; }
  /// Of the last completed rounds.
  const Status& status() const { return retired_ ? kept_ : retired_; }
  /// What is retained for watches, as of the last look.
  const std::map<BucketHash, RetainedHistory>& history() const { return history_; }
  /// For any thread.
  bool is_history_short() const { return history_short_; }

 private:
  Task<void> retire_journal();
  Task<void> keep_logs();
  Task<Status> keep_log(ArcId arc);
  Task<Status> trim(ArcId arc, DotSet dots);
  Task<Result<DotSet>> trim_batch(ArcId arc, DotSet dots, const std::set<BucketHash>* expired);
  Task<Status> apply_retention();
  const RetentionPolicy& policy();
  Task<Status> measure(ArcId arc, DotSet dots);
  Task<Status> date_log(ArcId arc);
  Task<Status> cut_logs();

  const RepairParts& parts_;
  OwnedArcs& arcs_;
  std::shared_ptr<const cluster::View> policy_view_;
  RetentionPolicy policy_;
  Instant next_retention_{};
  std::map<BucketHash, RetainedHistory> history_;
  std::map<BucketHash, Instant> short_until_;  // see RetentionPlan
  Instant keeping_since_{};                    // when the last round over the arcs began
  Status retired_, kept_;
  std::atomic<bool> history_short_ = false;
  bool keeping_ = false;
  bool retiring_ = false;
  bool paused_ = false;
  bool stopping_ = false;
};

}  // namespace ouro::kv
