// Reads JSON Web Tokens (RFC 7519) and JSON Web Key Sets (RFC 7517). Verifies nothing. Pure.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"
#include "security/identity_settings.hpp"
#include "security/public_key.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::security {

inline constexpr std::size_t jwks_bytes_max = 256 << 10;
inline constexpr std::size_t jwks_keys_max = 100;
inline constexpr std::size_t jose_depth_max = 16;

/// What a token says. A text is empty if it is absent or has another type.
struct Jwt {
  std::string algorithm;
  std::string key_id;
  std::string_view signed_part;  ///< A view of the token.
  std::string signature;
  std::string subject;
  WallTime not_before = 0;
  WallTime expires = 0;       ///< 0: it has none.
  bool known_issuer = false;  ///< One of the issuers has its `iss`, whatever the audience.
  /// The first issuer whose name and audience it has. The rest is read by that issuer's settings.
  std::optional<std::size_t> issuer;
  /// The value of JwtSettings::user_claim. Empty for an email address that is marked unverified.
  std::string name;
  std::vector<std::string> groups;  ///< The values of JwtSettings::role_claim.
  /// That claim is only referred to (OpenID Connect Core 5.6.2), as by Entra above 200 groups.
  bool groups_omitted = false;
};

/// Nothing unless `text` is a JWS in compact form within the limits, without critical extensions.
std::optional<Jwt> parse_jwt(std::string_view text, std::span<const IssuerSettings> issuers);

struct Jwk {
  std::string id;         ///< May be empty.
  std::string algorithm;  ///< Empty: any that suits the key.
  PublicKey key;
};

/// The keys that can verify signatures; others are skipped. Error invalid_argument if the text is
/// not a key set within the limits, or if it has keys and none is usable. An empty set is valid.
Result<std::vector<Jwk>> parse_jwks(std::string_view text);

}  // namespace ouro::security
