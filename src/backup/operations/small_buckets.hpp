// Joins the ranges of a small bucket into one segment. Pure code.
#pragma once

#include "backup/format/manifest.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::backup {

struct SmallBucketLimits {
  std::size_t keys = 1000;  ///< A bucket with more keys or bytes is large.
  std::size_t bytes = std::size_t{2} << 20;

  bool admit(std::size_t key_count, std::size_t byte_count) const {
    return key_count <= keys && byte_count <= bytes;
  }
};

/// All records of one bucket in a range.
struct RangeRecords {
  TokenRange range{};
  std::string records{};
  std::size_t keys = 0;
};

/// Holds the ranges of each bucket until it has all of them or proves to be large. A small bucket
/// then takes one object instead of one for each range. Not thread-safe.
class SmallBuckets {
 public:
  /// While more than `bytes_max` are held, a bucket that gains a range counts as large.
  SmallBuckets(std::size_t buckets, SmallBucketLimits limits, std::size_t bytes_max)
      : limits_(limits), bytes_max_(bytes_max), buckets_(buckets) {}

  /// Adds one of the ranges of segment_range(), or the whole ring. Returns the segments to store.
  std::vector<RangeRecords> add(std::size_t bucket, RangeRecords part);
  /// The bucket has a segment for one of its ranges. Returns those that were held.
  std::vector<RangeRecords> mark_large(std::size_t bucket);

 private:
  struct Held {
    std::vector<RangeRecords> parts;
    std::size_t keys = 0;
    std::size_t bytes = 0;
    bool large = false;
  };

  SmallBucketLimits limits_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::vector<Held> buckets_;
};

}  // namespace ouro::backup
