#include "backup/operations/segment_plan.hpp"

#include <algorithm>

namespace ouro::backup {

std::uint64_t extrapolate(std::uint64_t bytes, TokenRange range, std::uint64_t token) {
  constexpr double least_share = 1e-6;  // one partition can hold a whole page
  const double share = static_cast<double>(std::max(token, range.first) - range.first) /
                       static_cast<double>(range.last - range.first);
  return share < least_share ? 0 : static_cast<std::uint64_t>(static_cast<double>(bytes) / share);
}

std::vector<TokenRange> ranges_left(const BucketBackup& bucket) {
  constexpr std::uint64_t width = TokenRange().last / segments_per_bucket + 1;
  const auto is_finished = [&](TokenRange range) {
    return std::ranges::count(bucket.segments, range, &Segment::range) > 0;
  };
  if (is_finished(TokenRange())) return {};
  if (bucket.info.strong) return {TokenRange()};
  std::vector<TokenRange> ranges;
  for (std::uint64_t i = 0; i < segments_per_bucket; ++i)
    if (const TokenRange range{i * width, i * width + width - 1}; !is_finished(range))
      ranges.push_back(range);
  return ranges;
}

const Segment* find_segment(const Manifest& backup, const std::string& name, TokenRange range) {
  const auto bucket = std::ranges::lower_bound(
      backup.buckets, name, {},
      [](const BucketBackup& each) -> const std::string& { return each.info.name; });
  if (bucket == backup.buckets.end() || bucket->info.name != name) return nullptr;
  const auto segment = std::ranges::find(bucket->segments, range, &Segment::range);
  return segment != bucket->segments.end() ? &*segment : nullptr;
}

std::size_t affordable_patches(const Manifest& earlier) {
  constexpr std::size_t objects_max = 4'000'000;
  std::size_t chunks = 1;
  for (const BucketBackup& bucket : earlier.buckets)
    for (const Segment& segment : bucket.segments) chunks += segment.chunks.size();
  return std::max<std::size_t>(objects_max / chunks, 1) - 1;
}

}  // namespace ouro::backup
