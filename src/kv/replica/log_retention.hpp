// How long the rows of the dot log stay for watches, once replication has no need of them.
// Pure code.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/model/bucket_tag.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace ouro::kv {

/// The retention of a watched bucket without `history`.
constexpr Duration log_kept = std::chrono::minutes(10);
/// Of a bucket on one loop. Shedding less would end cursors and free nothing that matters.
constexpr std::uint64_t history_bytes_spared = 1 << 20;

/// What the buckets of one view ask of one home loop. A value.
class RetentionPolicy {
 public:
  struct Rule {
    Duration time{};  ///< Zero: the rows are not retained.
    std::uint64_t bytes = 0;
    bool shares_bound = true;  ///< The rows also count toward RepairLimits::log_bytes.
  };

  RetentionPolicy() = default;
  /// Each of the node's `loops` gets an equal share of a bucket's bytes.
  RetentionPolicy(const cluster::View& view, std::size_t loops);

  Rule rule(BucketHash bucket) const;
  /// Whether the arc's log has a LogSummary and may have retained rows.
  bool watches(ArcId arc) const { return families_.contains(arc.n); }
  /// The bucket under which a row is retained, if it is. A row without a key has no `bucket`.
  std::optional<BucketHash> retained_as(ArcId arc, std::optional<BucketHash> bucket) const;
  /// Its key in LogSummary::trimmed. That is its tag unless a watched bucket has the same, so that
  /// any number of unwatched buckets take little room.
  BucketHash summarized_as(BucketHash bucket) const;

 private:
  std::set<unsigned> families_;
  Rule default_;
  std::map<BucketTag, std::map<BucketHash, Rule>> rules_;  // of configured, watched buckets
};

/// Retained rows of about the same age.
struct LogSegment {
  DotSet dots{};  ///< Theirs and those between them. Disjoint from other segments.
  std::map<BucketHash, std::uint64_t> bytes{};
  Instant first{};  ///< When replication stopped needing the first row,
  Instant last{};   ///< and the last.
};

/// The retained rows of one arc. It is rebuilt from the log after a restart or a move.
class RetainedRows {
 public:
  /// Rows stay up to this much longer than their retention.
  static constexpr Duration segment_time = std::chrono::minutes(5);

  void add(LogSegment rows);
  /// The rows of these buckets were removed from the segment that has exactly `dots`.
  void remove(const DotSet& dots, const std::set<BucketHash>& buckets);
  /// Oldest first.
  const std::vector<LogSegment>& segments() const { return segments_; }

 private:
  std::vector<LogSegment> segments_;
  std::uint64_t bytes_ = 0;
};

/// What a node keeps of the changes of one bucket.
struct RetainedHistory {
  std::uint64_t bytes = 0;
  Duration age{};          ///< Of the oldest change.
  bool cut_short = false;  ///< A bound on bytes removed changes that would still be retained.
  bool sheddable = false;  ///< A loop has more than history_bytes_spared.
};

struct RetentionPlan {
  struct Removal {
    ArcId arc{};
    DotSet dots{};  ///< Of one segment.
    std::set<BucketHash> buckets{};
  };
  std::vector<Removal> removals;
  std::map<BucketHash, RetainedHistory> remaining;
  /// Where a bound removes rows early: when the newest of them would have expired.
  std::map<BucketHash, Instant> short_until;
};

using RetainedLogs = std::map<ArcId, const RetainedRows*>;

/// Removes what has expired, and then the oldest rows of each bucket that exceeds its bound. The
/// largest of the buckets that share `shared_bytes` yield first. Each bucket in `shed` with more
/// than history_bytes_spared loses its oldest eighth.
RetentionPlan plan_retention(const RetainedLogs& logs, const RetentionPolicy& policy,
                             std::uint64_t shared_bytes, Instant now,
                             const std::set<BucketHash>& shed);

}  // namespace ouro::kv
