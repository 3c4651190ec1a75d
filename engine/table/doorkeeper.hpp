// Admission to a full cache.
#pragma once

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::engine {

/// Remembers recent misses, so that a full cache admits only what is missed twice within a short
/// time, as 2Q does (Johnson and Shasha, VLDB 1994). Something that is read once then costs no
/// insertion and evicts nothing. A collision or a race only changes what is cached. Thread-safe.
class Doorkeeper {
 public:
  /// A miss is remembered for about `window` later ones.
  explicit Doorkeeper(std::size_t window)
      : tags_(std::bit_ceil(std::clamp(window, window_min, window_max))) {}

  /// Records a miss of the bytes at `offset` of a file. True if they were missed recently.
  bool admits(std::uint64_t file, std::uint64_t offset) {
    constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;
    const std::uint64_t hash = (file * golden_ratio + offset) * golden_ratio;
    const auto tag = static_cast<std::uint16_t>(hash >> 16 | 1);
    std::atomic<std::uint16_t>& slot = tags_[hash >> (64 - std::countr_zero(tags_.size()))];
    if (slot.load(std::memory_order_relaxed) == tag) return true;
    slot.store(tag, std::memory_order_relaxed);
    return false;
  }

 private:
  static constexpr std::size_t window_min = 64, window_max = std::size_t{1} << 22;

  std::vector<std::atomic<std::uint16_t>> tags_;  // direct-mapped; 0: empty
};

}  // namespace ouro::engine
