// Why credentials are not accepted.
#pragma once

#include <cstdint>
#include <string_view>

namespace ouro::security {

struct Rejection {
  enum class Kind : std::uint8_t {
    invalid,
    unrecognized,  ///< They are not meant for this cluster, so they may be meant for a proxy.
    undecided,     ///< The node cannot tell at present; a retry may succeed.
  };
  Kind kind = Kind::invalid;
  /// For the client. Of static storage, so it quotes neither credentials nor settings.
  std::string_view reason{};
};

}  // namespace ouro::security
