#include "kv/replica/log_retention.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::kv {
namespace {

using BytesByBucket = std::map<BucketHash, std::uint64_t>;

// A bound removes whole segments, so each holds a small part of its log.
constexpr std::uint64_t log_segments_least = 16;
constexpr std::uint64_t log_segment_bytes_least = 4096;
constexpr std::uint64_t history_shed_divisor = 8;

std::uint64_t segment_bytes(const LogSegment& segment) {
  std::uint64_t total = 0;
  for (const auto& [bucket, bytes] : segment.bytes) total += bytes;
  return total;
}

RetentionPolicy::Rule retention_rule(const cluster::BucketProperties& bucket, std::size_t loops) {
  const Duration history = std::chrono::seconds(bucket.history_seconds);
  return {.time = std::max(log_kept, history),
          .bytes = bucket.history_bytes() / loops,
          .shares_bound = bucket.history_seconds == 0 && bucket.history_mib == 0};
}

/// By how much each bucket exceeds its own bound, or its max-min fair share of the common one.
BytesByBucket excess_bytes(const BytesByBucket& used, const RetentionPolicy& policy,
                           std::uint64_t shared_bytes, const std::set<BucketHash>& shed) {
  std::set<std::pair<std::uint64_t, BucketHash>> smallest_first;
  std::size_t sharing = 0;
  for (const auto& [bucket, bytes] : used) {
    smallest_first.emplace(bytes, bucket);
    if (policy.rule(bucket).shares_bound) ++sharing;
  }
  BytesByBucket excess;
  for (const auto& [bytes, bucket] : smallest_first) {
    std::uint64_t allowed = std::min(bytes, policy.rule(bucket).bytes);
    if (policy.rule(bucket).shares_bound) {
      allowed = std::min<std::uint64_t>(allowed, shared_bytes / sharing--);
      shared_bytes -= allowed;
    }
    if (shed.contains(bucket) && bytes > history_bytes_spared)
      allowed = std::min(allowed, bytes - bytes / history_shed_divisor);
    if (bytes > allowed) excess[bucket] = bytes - allowed;
  }
  return excess;
}

}  // namespace

RetentionPolicy::RetentionPolicy(const cluster::View& view, std::size_t loops) {
  for (const unsigned family : view.families())
    if (view.watches(family)) families_.insert(family);
  if (families_.empty()) return;
  if (view.defaults().watch) default_ = retention_rule(view.defaults(), loops);
  for (const auto& [name, bucket] : view.parts().buckets) {
    if (!bucket.watch || bucket.conflicts == cluster::Conflicts::strong) continue;
    rules_[bucket_tag(name)][bucket_hash(name)] = retention_rule(bucket, loops);
  }
}

RetentionPolicy::Rule RetentionPolicy::rule(BucketHash bucket) const {
  const auto tagged = rules_.find(bucket_tag(bucket));
  if (tagged == rules_.end()) return default_;
  const auto own = tagged->second.find(bucket);
  return own == tagged->second.end() ? default_ : own->second;
}

std::optional<BucketHash> RetentionPolicy::retained_as(ArcId arc,
                                                       std::optional<BucketHash> bucket) const {
  if (!watches(arc) || !bucket || rule(*bucket).time == Duration()) return std::nullopt;
  return bucket;
}

BucketHash RetentionPolicy::summarized_as(BucketHash bucket) const {
  const BucketTag tag = bucket_tag(bucket);
  return default_.time != Duration() || rules_.contains(tag) ? bucket : tag;
}

void RetainedRows::add(LogSegment rows) {
  const std::uint64_t full = std::max(log_segment_bytes_least, bytes_ / log_segments_least);
  bytes_ += segment_bytes(rows);
  const auto later = std::ranges::upper_bound(segments_, rows.first, {}, &LogSegment::first);
  LogSegment* const open = later == segments_.begin() ? nullptr : &*std::prev(later);
  if (open == nullptr || rows.last - open->first >= segment_time || segment_bytes(*open) >= full) {
    if (!rows.bytes.empty()) segments_.insert(later, std::move(rows));
    return;
  }
  open->dots.add(rows.dots);
  for (const auto& [bucket, bytes] : rows.bytes) open->bytes[bucket] += bytes;
  if (!rows.bytes.empty()) open->last = std::max(open->last, rows.last);
}

void RetainedRows::remove(const DotSet& dots, const std::set<BucketHash>& buckets) {
  const auto segment = std::ranges::find(segments_, dots, &LogSegment::dots);
  if (segment == segments_.end()) return;
  for (const BucketHash bucket : buckets)
    if (const auto removed = segment->bytes.extract(bucket)) bytes_ -= removed.mapped();
  if (segment->bytes.empty()) segments_.erase(segment);
}

RetentionPlan plan_retention(const RetainedLogs& logs, const RetentionPolicy& policy,
                             std::uint64_t shared_bytes, Instant now,
                             const std::set<BucketHash>& shed) {
  const auto expiry = [&policy](ArcId arc, const LogSegment& segment, BucketHash bucket) {
    return segment.last + (policy.watches(arc) ? policy.rule(bucket).time : Duration());
  };
  std::vector<std::pair<ArcId, const LogSegment*>> segments;
  BytesByBucket unexpired;
  for (const auto& [arc, log] : logs) {
    for (const LogSegment& segment : log->segments()) {
      segments.emplace_back(arc, &segment);
      for (const auto& [bucket, bytes] : segment.bytes)
        if (now < expiry(arc, segment, bucket)) unexpired[bucket] += bytes;
    }
  }
  BytesByBucket excess = excess_bytes(unexpired, policy, shared_bytes, shed);
  if (!excess.empty())
    std::ranges::stable_sort(segments, {}, [](const auto& each) { return each.second->last; });

  RetentionPlan plan;
  for (const auto& [arc, segment] : segments) {
    std::set<BucketHash> removed;
    for (const auto& [bucket, bytes] : segment->bytes) {
      const Instant expires = expiry(arc, *segment, bucket);
      if (now >= expires) {
        removed.insert(bucket);
      } else if (std::uint64_t& over = excess[bucket]; over > 0) {
        removed.insert(bucket);
        over -= std::min(over, bytes);
        plan.short_until[bucket] = expires;
      } else {
        RetainedHistory& history = plan.remaining[bucket];
        history.bytes += bytes;
        history.sheddable = history.bytes > history_bytes_spared;
        history.age = std::max(history.age, now - segment->first);
      }
    }
    if (!removed.empty()) plan.removals.push_back({arc, segment->dots, std::move(removed)});
  }
  return plan;
}

}  // namespace ouro::kv
