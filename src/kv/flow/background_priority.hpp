// The trade-off between client latency and the speed of background work.
#pragma once

#include <cstdint>

namespace ouro::kv {

/// The values of the setting `background_priority`. See Pace for their effect.
enum class BackgroundPriority : std::uint8_t { latency, balanced, recovery };

/// In a FairQueue, where each tenant has 16.
constexpr unsigned background_weight(BackgroundPriority priority) {
  if (priority == BackgroundPriority::latency) return 4;
  return priority == BackgroundPriority::balanced ? 16 : 64;
}

}  // namespace ouro::kv
