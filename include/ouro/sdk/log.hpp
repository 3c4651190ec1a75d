// How a program receives the client's log.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace ouro::sdk {

enum class LogLevel : std::uint8_t {
  debug,    ///< Each attempt.
  info,     ///< A change of the known nodes.
  warning,  ///< A node that failed, a lost lease, or a token file that cannot be used.
};

/// Called from any thread, also from several at once. It must not throw, or call the client. The
/// messages have no keys, values or tokens.
using Logger = std::function<void(LogLevel level, std::string_view message)>;

}  // namespace ouro::sdk
