// The measured sizes of buckets, against which their quotas are enforced.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace ouro::cluster {

/// The keys and live values of a bucket, uncompressed, and counted once for all replicas.
struct StoredSize {
  std::uint64_t generation = 0;
  std::uint64_t bytes = 0;
};
using StoredSizes = std::map<std::string, StoredSize, std::less<>>;

inline constexpr const char* quota_exceeded_text =
    "the bucket has reached its quota, and this write would add data; nothing was written: delete "
    "keys, or raise the bucket's quota";

}  // namespace ouro::cluster
