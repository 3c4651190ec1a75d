// A node's settings for identities that others issue: client certificates and JWTs.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"
#include "security/name_map.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace ouro::security {

inline constexpr std::size_t jwt_issuers_max = 8;
inline constexpr std::size_t jwt_bytes_default = 8 << 10;
/// Leaves 8 KiB of a request's head for the rest.
inline constexpr std::size_t jwt_bytes_max = 24 << 10;

/// A claim is named as it is, or by a path through nested objects such as "/realm_access/roles".
struct JwtSettings {
  std::string issuer{};
  std::string audience{};
  std::string user_claim = "sub";
  NameMap users{};
  std::string role_claim = "groups";
  NameMap roles{};
  std::string audience_claim = "aud";
  bool split_role_claim = false;  ///< A string in it is a list separated by spaces (RFC 9068).
  std::size_t token_bytes_max = jwt_bytes_default;
};

/// Where the issuer's JSON Web Key Set comes from.
struct JwksSource {
  std::string location{};  ///< A path or URL.
  Duration refresh_interval{};
  /// Returns the text. Runs on a lane, and may block for a few seconds.
  std::function<Result<std::string>()> load{};
  bool remote = false;  ///< A copy is kept on disk, for a restart while the source is down.
};

struct IssuerSettings {
  std::string name{};  ///< Of its table in the configuration; empty for the top-level settings.
  JwtSettings jwt{};
  JwksSource jwks{};
};

/// All may change while the node runs.
struct IdentitySettings {
  /// Patterns begin with "CN:", "DNS:" or "URI:". Empty: the common name is the user.
  NameMap certificate_users{};
  /// At most jwt_issuers_max. A JWT belongs to the first whose issuer and audience it has.
  std::vector<IssuerSettings> issuers{};
};

}  // namespace ouro::security
