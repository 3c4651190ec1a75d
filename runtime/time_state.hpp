// How far the cluster's wall time can be trusted.
#pragma once

#include <cstdint>

namespace ouro {

enum class TimeState : std::uint8_t {
  steady,       ///< A majority has held it for two minutes.
  unconfirmed,  ///< It has not jumped, but was not observed for that long.
  stepped,      ///< It has jumped within the last two minutes, and has not returned.
};

}  // namespace ouro
