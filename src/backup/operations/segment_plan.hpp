// Which segments a backup still has to read, and what it expects of them. Pure code.
#pragma once

#include "backup/format/manifest.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ouro::backup {

/// The bytes of a whole range, if `bytes` lie before `token`.
std::uint64_t extrapolate(std::uint64_t bytes, TokenRange range, std::uint64_t token);

/// The range of one of a large bucket's segments_per_bucket segments.
TokenRange segment_range(std::size_t index);

/// One read of a token range.
struct Pass {
  std::vector<std::size_t> buckets{};  ///< Indexes, ascending. A strong bucket is read alone.
  TokenRange range{};
};

struct PassOptions {
  std::size_t buckets_max = 1;  ///< In one pass.
  bool whole_cluster = true;    ///< The cluster has no other buckets.
};

/// Covers the ranges for which the buckets have no segment yet. A pass over several buckets reads
/// the keys of all others too, so a few remaining buckets are read one by one.
std::vector<Pass> plan_passes(std::span<const BucketBackup> buckets, PassOptions options);

/// The same range of the same bucket; null if the backup has none.
const Segment* find_segment(const Manifest& backup, const std::string& name, TokenRange range);

/// Chains are shorter in a backup of terabytes, so that its manifest stays within its size limit.
std::size_t affordable_patches(const Manifest& earlier);

}  // namespace ouro::backup
