// Decides which rows of one batch leave the dot log, and what its summary then says. Pure code.
#pragma once

#include "kv/model/log_summary.hpp"
#include "kv/repair/dot_log.hpp"
#include "kv/replica/log_retention.hpp"

#include <set>
#include <span>
#include <vector>

namespace ouro::kv {

struct TrimInput {
  ArcId arc;
  const DotSet& dots;               ///< That were looked up,
  std::span<const LoggedRow> rows;  ///< and the rows that they have.
  const LogSummary& summary;
  const RetentionPolicy& policy;
};

struct TrimStep {
  std::vector<Dot> removed;
  LogSummary summary;  ///< Must be stored in the batch that removes the rows.
  std::vector<LogSegment> retained;
};

/// For rows that replication does not need any more: keeps those of watched buckets.
TrimStep release_rows(const TrimInput& input, Instant now, WallTime wall);

/// For retained rows: removes those of `buckets`.
TrimStep expire_rows(const TrimInput& input, const std::set<BucketHash>& buckets);

}  // namespace ouro::kv
