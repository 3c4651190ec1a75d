// When did a repair last change a key here?
#pragma once

#include "base/hash.hpp"
#include "runtime/clock.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <ranges>
#include <string_view>
#include <utility>

namespace ouro::kv {

/// Remembers the latest, by the hashes of their keys. For use on one loop.
class RepairedKeys {
 public:
  explicit RepairedKeys(WallTime now) : since_(now) {}

  void note(std::string_view data_key, WallTime now) {
    keys_.emplace_back(hash64(data_key), now);
    if (keys_.size() <= keys_max) return;
    since_ = keys_.front().second;
    keys_.pop_front();
  }
  /// Of what was repaired before nothing is known.
  WallTime since() const { return since_; }
  /// 0: not since().
  WallTime last(std::string_view data_key) const {
    const auto newest_first = std::views::reverse(keys_);
    const auto found = std::ranges::find(newest_first, hash64(data_key),
                                         &std::pair<std::uint64_t, WallTime>::first);
    return found == newest_first.end() ? 0 : found->second;
  }

 private:
  static constexpr std::size_t keys_max = 4096;
  WallTime since_;
  std::deque<std::pair<std::uint64_t, WallTime>> keys_;  // newest last
};

}  // namespace ouro::kv
