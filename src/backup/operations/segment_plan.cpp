#include "backup/operations/segment_plan.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::backup {
namespace {

/// A small bucket alone costs up to a sixteenth of a shared pass.
constexpr std::size_t separate_passes_max = 16;

bool is_finished(const BucketBackup& bucket, TokenRange range) {
  return std::ranges::any_of(bucket.segments, [range](const Segment& segment) {
    return segment.range == range || segment.range == TokenRange();
  });
}

}  // namespace

std::uint64_t extrapolate(std::uint64_t bytes, TokenRange range, std::uint64_t token) {
  constexpr double least_share = 1e-6;  // one partition can hold a whole page
  const double share = static_cast<double>(std::max(token, range.first) - range.first) /
                       static_cast<double>(range.last - range.first);
  return share < least_share ? 0 : static_cast<std::uint64_t>(static_cast<double>(bytes) / share);
}

TokenRange segment_range(std::size_t index) {
  constexpr std::uint64_t width = TokenRange().last / segments_per_bucket + 1;
  check(index < segments_per_bucket);
  return {index * width, index * width + width - 1};
}

std::vector<Pass> plan_passes(std::span<const BucketBackup> buckets, PassOptions options) {
  check(options.buckets_max > 0);
  std::vector<Pass> passes;
  std::vector<std::size_t> ordinary;
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    if (!buckets[i].info.strong)
      ordinary.push_back(i);
    else if (!is_finished(buckets[i], {}))
      passes.push_back({{i}, {}});
  }
  for (std::size_t first = 0; first < ordinary.size(); first += options.buckets_max) {
    const std::size_t end = std::min(first + options.buckets_max, ordinary.size());
    for (std::size_t segment = 0; segment < segments_per_bucket; ++segment) {
      Pass pass{{}, segment_range(segment)};
      for (std::size_t i = first; i < end; ++i)
        if (!is_finished(buckets[ordinary[i]], pass.range)) pass.buckets.push_back(ordinary[i]);
      if (pass.buckets.size() > separate_passes_max ||
          (options.whole_cluster && pass.buckets.size() == ordinary.size()))
        passes.push_back(std::move(pass));
      else
        for (const std::size_t bucket : pass.buckets) passes.push_back({{bucket}, pass.range});
    }
  }
  return passes;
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
