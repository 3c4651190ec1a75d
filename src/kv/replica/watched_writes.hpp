// Tells the watches on all event loops which buckets a home loop has written.
#pragma once

#include "kv/model/bucket_tag.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

namespace ouro::kv {

/// Numbers the committed writes to buckets that can be watched. It only makes watches prompt: they
/// also find the changes that bypass it, such as those of transfers.
class WatchedWrites {
 public:
  /// For the home loop only, once reads see the write.
  void add(BucketTag tag) {
    const std::uint64_t number = count_.load(std::memory_order_relaxed) + 1;
    latest_[tag].store(number, std::memory_order_release);
    count_.store(number, std::memory_order_release);
  }

  /// Appends the tags of the writes after number `after`, and returns the number to pass next time.
  /// For any thread.
  std::uint64_t collect(std::uint64_t after, std::vector<BucketTag>& tags) const {
    const std::uint64_t count = count_.load(std::memory_order_acquire);
    for (BucketTag tag = 0; count != after && tag < bucket_tag_count; ++tag)
      if (latest_[tag].load(std::memory_order_acquire) > after) tags.push_back(tag);
    return count;
  }

 private:
  std::atomic<std::uint64_t> count_ = 0;
  std::array<std::atomic<std::uint64_t>, bucket_tag_count> latest_{};
};

}  // namespace ouro::kv
