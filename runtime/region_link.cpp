#include "runtime/region_link.hpp"

#include <algorithm>

namespace ouro {

void RegionLink::set_bulk_rate(std::uint64_t rate) {
  if (bulk_rate_.exchange(rate) != rate) bulk_paid_at_.store(Instant::min());
}

// The generic cell rate algorithm (ITU-T I.371).
void RegionLink::charge_bulk(std::size_t bytes, Instant now) {
  const std::uint64_t rate = bulk_rate_.load(std::memory_order_relaxed);
  if (rate == 0) return;
  const Duration cost(static_cast<Duration::rep>(bytes * std::uint64_t{1'000'000'000} / rate));
  Instant paid_at = bulk_paid_at_.load();
  while (!bulk_paid_at_.compare_exchange_weak(paid_at, std::max(paid_at, now) + cost)) {
  }
}

bool RegionLink::admits_bulk(Instant now) const {
  return bulk_rate_.load(std::memory_order_relaxed) == 0 ||
         bulk_paid_at_.load() <= now + bulk_burst;
}

}  // namespace ouro
