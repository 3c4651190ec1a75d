// Which segments a backup still has to read, and what it expects of them. Pure code.
#pragma once

#include "backup/format/manifest.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

/// The bytes of a whole range, if `bytes` lie before `token`.
std::uint64_t extrapolate(std::uint64_t bytes, TokenRange range, std::uint64_t token);

/// The segments of a large bucket that are not among the finished ones.
std::vector<TokenRange> ranges_left(const BucketBackup& bucket);

/// The same range of the same bucket; null if the backup has none.
const Segment* find_segment(const Manifest& backup, const std::string& name, TokenRange range);

/// Chains are shorter in a backup of terabytes, so that its manifest stays within its size limit.
std::size_t affordable_patches(const Manifest& earlier);

}  // namespace ouro::backup
