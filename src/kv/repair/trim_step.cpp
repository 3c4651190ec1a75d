#include "kv/repair/trim_step.hpp"

#include "base/check.hpp"
#include "kv/model/exact_difference.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

constexpr WallTime summary_hour_us = WallTime{3600} * 1'000'000;

void trim_row(TrimStep& step, const LoggedRow& row, const RetentionPolicy& policy) {
  step.removed.push_back(row.dot);
  if (row.bucket) step.summary.add_trimmed(policy.summarized_as(*row.bucket), row.dot);
}

void finish_summary(TrimStep& step, const TrimInput& input) {
  if (input.policy.watches(input.arc))
    step.summary.prune();
  else
    step.summary = {};
}

/// Partitions the dots by age. Those that an earlier run or another replica released count from the
/// end of that hour, and the others from now.
std::vector<LogSegment> segments_by_age(const TrimInput& input, Instant now, WallTime wall) {
  std::vector<LogSegment> segments;
  DotSet rest = input.dots;
  for (const auto& [hour, dots] : input.summary.logged) {
    if (hour >= wall / summary_hour_us || !rest.intersects(dots)) continue;
    const Duration age = std::chrono::microseconds(wall - (hour + 1) * summary_hour_us);
    // Rounded, so that the batches of one hour join one segment.
    const Instant time = std::chrono::ceil<std::chrono::seconds>(now - age);
    segments.push_back({rest.intersection(dots), {}, std::min(time, now), std::min(time, now)});
    rest = exact_difference(rest, dots);
  }
  segments.push_back({std::move(rest), {}, now, now});
  return segments;
}

}  // namespace

TrimStep release_rows(const TrimInput& input, Instant now, WallTime wall) {
  TrimStep step{{}, input.summary, segments_by_age(input, now, wall)};
  DotSet logged;
  for (const LoggedRow& row : input.rows) {
    logged.add(row.dot);
    const std::optional<BucketHash> bucket = input.policy.retained_as(input.arc, row.bucket);
    if (!bucket) {
      trim_row(step, row, input.policy);
      continue;
    }
    const auto segment = std::ranges::find_if(
        step.retained, [&row](const LogSegment& each) { return each.dots.contains(row.dot); });
    check(segment != step.retained.end());
    segment->bytes[*bucket] += row.bytes;
  }
  step.summary.add_logged(logged, wall / summary_hour_us);
  finish_summary(step, input);
  return step;
}

TrimStep expire_rows(const TrimInput& input, const std::set<BucketHash>& buckets) {
  TrimStep step{{}, input.summary, {}};
  for (const LoggedRow& row : input.rows)
    if (row.bucket && buckets.contains(*row.bucket)) trim_row(step, row, input.policy);
  finish_summary(step, input);
  return step;
}

}  // namespace ouro::kv
