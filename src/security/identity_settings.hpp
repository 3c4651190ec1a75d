// A node's settings for identities that others issue: client certificates and JWTs.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"
#include "security/name_map.hpp"

#include <functional>
#include <string>

namespace ouro::security {

/// A claim is named as it is, or by a path through nested objects such as "/realm_access/roles".
struct JwtSettings {
  std::string issuer{};  ///< Empty: JWTs are not accepted.
  std::string audience{};
  std::string user_claim = "sub";
  NameMap users{};
  std::string role_claim = "groups";
  NameMap roles{};
};

/// Where the issuer's JSON Web Key Set comes from.
struct JwksSource {
  std::string location{};  ///< A path or URL.
  Duration refresh_interval{};
  /// Returns the text. Runs on a lane, and may block for a few seconds.
  std::function<Result<std::string>()> load{};
};

/// All may change while the node runs.
struct IdentitySettings {
  /// Patterns begin with "CN:", "DNS:" or "URI:". Empty: the common name is the user.
  NameMap certificate_users{};
  JwtSettings jwt{};
  JwksSource jwks{};  ///< Set if and only if there is an issuer.
};

}  // namespace ouro::security
