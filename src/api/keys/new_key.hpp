// A key that nobody has used, for values that need none of their own.
#pragma once

#include "base/random.hpp"
#include "runtime/clock.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// A UUID of version 7 (RFC 9562): 48 bits of milliseconds since 1970, then randomness. Later ones
/// sort behind earlier ones, but for the clocks of nodes and the order within a millisecond.
std::string new_key(WallTime now, Random& random);

/// The UUID of version 8 (RFC 9562, appendix B.2) made of the first 16 bytes of a SHA-256 digest.
std::string key_from_digest(std::string_view sha256);

}  // namespace ouro::api
