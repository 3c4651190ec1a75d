#include "kv/replica/log_retention.hpp"

#include "base/feature.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace ouro::kv {
namespace {

using BytesByTag = std::map<BucketTag, std::uint64_t>;

// A bound removes whole segments, so each holds a small part of its log.
constexpr std::uint64_t log_segments_least = 16;
constexpr std::uint64_t log_segment_bytes_least = 4096;
constexpr std::uint64_t history_shed_divisor = 8;
// Shedding less would end cursors and free nothing that matters.
constexpr std::uint64_t history_bytes_spared = 1 << 20;

std::uint64_t segment_bytes(const LogSegment& segment) {
  std::uint64_t total = 0;
  for (const auto& [tag, bytes] : segment.bytes) total += bytes;
  return total;
}

void widen_rule(RetentionPolicy::Rule& rule, const cluster::BucketProperties& bucket,
                std::size_t loops) {
  const Duration history = std::chrono::seconds(bucket.history_seconds);
  rule.time = std::max({rule.time, log_kept, history});
  rule.bytes += bucket.history_bytes() / loops;
  if (bucket.history_seconds != 0 || bucket.history_mib != 0) rule.shares_bound = false;
}

/// By how much each tag exceeds its own bound, or its max-min fair share of the common one.
BytesByTag excess_bytes(const BytesByTag& used, const RetentionPolicy& policy,
                        std::uint64_t shared_bytes, bool disk_full) {
  std::set<std::pair<std::uint64_t, BucketTag>> smallest_first;
  std::size_t sharing = 0;
  for (const auto& [tag, bytes] : used) {
    smallest_first.emplace(bytes, tag);
    if (policy.rule(tag).shares_bound) ++sharing;
  }
  BytesByTag excess;
  for (const auto& [bytes, tag] : smallest_first) {
    std::uint64_t allowed = std::min(bytes, policy.rule(tag).bytes);
    if (policy.rule(tag).shares_bound) {
      allowed = std::min<std::uint64_t>(allowed, shared_bytes / sharing--);
      shared_bytes -= allowed;
    }
    if (disk_full && bytes > history_bytes_spared)
      allowed = std::min(allowed, bytes - bytes / history_shed_divisor);
    if (bytes > allowed) excess[tag] = bytes - allowed;
  }
  return excess;
}

}  // namespace

RetentionPolicy::RetentionPolicy(const cluster::View& view, std::size_t loops)
    : per_bucket_(view.supports(Feature::history)) {
  for (const unsigned family : view.families())
    if (view.watches(family)) families_.insert(family);
  if (families_.empty()) return;
  rules_[all_rows] = {log_kept, std::numeric_limits<std::uint64_t>::max()};
  if (view.defaults().watch) widen_rule(default_, view.defaults(), loops);
  for (const auto& [name, bucket] : view.parts().buckets)
    if (bucket.watch && bucket.conflicts != cluster::Conflicts::strong)
      widen_rule(rules_[bucket_tag(name)], bucket, loops);
  // Any tag may also be that of a bucket that was never configured.
  for (auto& [tag, own] : rules_) own.time = std::max(own.time, default_.time);
}

RetentionPolicy::Rule RetentionPolicy::rule(BucketTag tag) const {
  const auto own = rules_.find(tag);
  return own == rules_.end() ? default_ : own->second;
}

std::optional<BucketTag> RetentionPolicy::retained_as(ArcId arc,
                                                      std::optional<BucketTag> tag) const {
  if (!watches(arc)) return std::nullopt;
  if (!per_bucket_) return all_rows;
  if (!tag || rule(*tag).time == Duration()) return std::nullopt;
  return tag;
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
  for (const auto& [tag, bytes] : rows.bytes) open->bytes[tag] += bytes;
  if (!rows.bytes.empty()) open->last = std::max(open->last, rows.last);
}

void RetainedRows::remove(const DotSet& dots, const std::set<BucketTag>& tags) {
  const auto segment = std::ranges::find(segments_, dots, &LogSegment::dots);
  if (segment == segments_.end()) return;
  for (const BucketTag tag : tags)
    if (const auto removed = segment->bytes.extract(tag)) bytes_ -= removed.mapped();
  if (segment->bytes.empty()) segments_.erase(segment);
}

RetentionPlan plan_retention(const RetainedLogs& logs, const RetentionPolicy& policy,
                             std::uint64_t shared_bytes, Instant now, bool disk_full) {
  const auto expiry = [&policy](ArcId arc, const LogSegment& segment, BucketTag tag) {
    return segment.last + (policy.watches(arc) ? policy.rule(tag).time : Duration());
  };
  std::vector<std::pair<ArcId, const LogSegment*>> segments;
  BytesByTag unexpired;
  for (const auto& [arc, log] : logs) {
    for (const LogSegment& segment : log->segments()) {
      segments.emplace_back(arc, &segment);
      for (const auto& [tag, bytes] : segment.bytes)
        if (now < expiry(arc, segment, tag)) unexpired[tag] += bytes;
    }
  }
  BytesByTag excess = excess_bytes(unexpired, policy, shared_bytes, disk_full);
  if (!excess.empty())
    std::ranges::stable_sort(segments, {}, [](const auto& each) { return each.second->last; });

  RetentionPlan plan;
  for (const auto& [arc, segment] : segments) {
    std::set<BucketTag> removed;
    for (const auto& [tag, bytes] : segment->bytes) {
      const Instant expires = expiry(arc, *segment, tag);
      if (now >= expires) {
        removed.insert(tag);
      } else if (std::uint64_t& over = excess[tag]; over > 0) {
        removed.insert(tag);
        over -= std::min(over, bytes);
        plan.short_until[tag] = expires;
      } else {
        RetainedHistory& history = plan.remaining[tag];
        history.bytes += bytes;
        history.age = std::max(history.age, now - segment->first);
      }
    }
    if (!removed.empty()) plan.removals.push_back({arc, segment->dots, std::move(removed)});
  }
  return plan;
}

}  // namespace ouro::kv
