// Hashes of a bucket's name: a long one that identifies it in the retention of the dot log, and a
// short one by which nodes tell each other which buckets were written.
#pragma once

#include "base/hash.hpp"

#include <cstdint>
#include <string_view>

namespace ouro::kv {

using BucketHash = std::uint64_t;

/// Part of the stored format.
inline BucketHash bucket_hash(std::string_view bucket) { return hash64(bucket); }

/// A collision only makes the watches of one bucket read after a write to the other.
using BucketTag = std::uint32_t;
constexpr BucketTag bucket_tag_count = 4096;

/// Part of the wire format.
inline BucketTag bucket_tag(BucketHash hash) {
  return static_cast<BucketTag>(hash % bucket_tag_count);
}
inline BucketTag bucket_tag(std::string_view bucket) { return bucket_tag(bucket_hash(bucket)); }

}  // namespace ouro::kv
