// Estimates the keys and bytes that one node holds of an eventually consistent bucket.
//
// Writes keep no counters. The keys of a small bucket are counted in the table `names`. Those of a
// large one are extrapolated from a range of tokens, over which keys are spread evenly.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ouro::cluster {
class View;
}

namespace ouro::engine {
class Db;
}

namespace ouro::kv {

/// How a number of keys was obtained, from the most to the least accurate.
enum class SizeAccuracy : std::uint8_t { counted, sampled, lower_bound };

/// One node's part of a bucket.
struct BucketSize {
  double keys = 0;
  double bytes = 0;  ///< Of the keys and their live values, uncompressed.
  double share = 0;  ///< The fraction of the bucket that these numbers cover, from 0 to 1.
  SizeAccuracy accuracy = SizeAccuracy::counted;
};

/// Bounds the work of one estimate.
struct BucketSizeLimits {
  std::size_t rows = 100'000;    ///< Of each of the two tables.
  std::size_t bytes = 16 << 20;  ///< Of each of the three steps: names, lookups and sample.
  std::size_t lookups = 256;     ///< Values that are read for their mean size.
  /// The standard error of a sample is 1 / sqrt(tokens): from 10% down to 2%.
  std::size_t tokens_min = 100;
  std::size_t tokens_max = 2'500;
};

struct BucketSizeQuery {
  std::string_view bucket;
  NodeId self{};     ///< Only the arcs that it serves reads of are measured.
  WallTime now = 0;  ///< Values that have expired by then are left out.
  BucketSizeLimits limits{};
};

/// Blocks. Fails if the database cannot be read.
Result<BucketSize> estimate_bucket_size(engine::Db& db, const cluster::View& view,
                                        const BucketSizeQuery& query);

}  // namespace ouro::kv
