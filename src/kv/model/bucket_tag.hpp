// A short hash of a bucket's name, by which nodes tell each other which buckets were written.
#pragma once

#include "base/hash.hpp"

#include <cstdint>
#include <string_view>

namespace ouro::kv {

/// A collision only makes the watches of one bucket read after a write to the other.
using BucketTag = std::uint32_t;
constexpr BucketTag bucket_tag_count = 4096;

/// Part of the wire format.
inline BucketTag bucket_tag(std::string_view bucket) {
  return static_cast<BucketTag>(hash64(bucket) % bucket_tag_count);
}

}  // namespace ouro::kv
