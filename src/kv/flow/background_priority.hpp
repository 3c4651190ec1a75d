// The trade-off between client latency and the speed of background work.
#pragma once

#include <cstdint>

namespace ouro::kv {

/// The values of the setting `background_priority`. See Pace for their effect.
enum class BackgroundPriority : std::uint8_t { latency, balanced, recovery };

}  // namespace ouro::kv
