#include "backup/operations/small_buckets.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::backup {

std::vector<RangeRecords> SmallBuckets::add(std::size_t bucket, RangeRecords part) {
  check(bucket < buckets_.size());
  Held& held = buckets_[bucket];
  const bool whole = part.range == TokenRange();
  held.keys += part.keys;
  held.bytes += part.records.size();
  bytes_ += part.records.size();
  held.parts.push_back(std::move(part));
  if (whole || held.large || !limits_.admit(held.keys, held.bytes)) return mark_large(bucket);
  if (held.parts.size() < segments_per_bucket)
    return bytes_ > bytes_max_ ? mark_large(bucket) : std::vector<RangeRecords>();
  std::vector<RangeRecords> parts = mark_large(bucket);
  std::ranges::sort(parts, {}, [](const RangeRecords& each) { return each.range.first; });
  std::vector<RangeRecords> joined(1);
  for (const RangeRecords& each : parts) {
    joined.front().records += each.records;
    joined.front().keys += each.keys;
  }
  return joined;
}

std::vector<RangeRecords> SmallBuckets::mark_large(std::size_t bucket) {
  check(bucket < buckets_.size());
  Held held = std::exchange(buckets_[bucket], {});
  buckets_[bucket].large = true;
  bytes_ -= held.bytes;
  return std::move(held.parts);
}

}  // namespace ouro::backup
