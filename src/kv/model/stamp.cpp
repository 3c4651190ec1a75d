#include "kv/model/stamp.hpp"

#include <algorithm>

namespace ouro::kv {

namespace {

/// The first stamp of a microsecond; of the last one that has any, beyond the year 2540.
constexpr Stamp first_of(std::uint64_t microseconds) {
  return {std::min(microseconds, (std::uint64_t{1} << 54) - 1) << 10};
}

}  // namespace

Stamp HybridClock::tick(std::uint64_t wall) {
  last_ = std::max(first_of(wall), Stamp{last_.packed + 1});
  return last_;
}

void HybridClock::observe(Stamp remote, std::uint64_t wall) {
  if (!too_far(remote, wall)) last_ = std::max(last_, remote);
}

}  // namespace ouro::kv
