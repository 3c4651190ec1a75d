// Finds the user of a token, JWT or certificate, and that user's grants.
#pragma once

#include "base/node_id.hpp"
#include "base/sha256.hpp"
#include "runtime/clock.hpp"
#include "security/grant_set.hpp"
#include "security/jwt_verifier.hpp"
#include "security/rate_limiter.hpp"
#include "security/rejection.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ouro {
struct HttpPeer;
}

namespace ouro::cluster {
struct State;
}

namespace ouro::security {

class AccessControl;

/// Who makes a request, with the rights that applied at that moment. Immutable. Unless it is
/// anonymous, exactly one of token_id, jwt and certificate is set.
struct Principal {
  std::string user;  ///< Empty: anonymous.
  std::string token_id;
  WallTime expires = 0;  ///< Of the token or JWT; 0: never.
  std::shared_ptr<const GrantSet> grants;
  std::shared_ptr<RateLimiter> limiter;  ///< Null: unlimited.
  std::shared_ptr<const VerifiedJwt> jwt{};
  std::shared_ptr<const HttpPeer> certificate{};  ///< A connection that presented it.
  std::shared_ptr<RateLimiter> byte_limiter{};    ///< Null: unlimited.
  /// Unless empty, the token is an AWS access key id, and counts only with a signature by this.
  std::string aws_secret{};
};

struct Authentication {
  std::shared_ptr<const Principal> principal{};  ///< Null if the credentials are rejected.
  Rejection rejection{};
};

/// What has become of a principal's rights.
enum class Standing : std::uint8_t { intact, credentials_invalid, grants_reduced };

/// For use on one event loop. Caches principals until the next change of access, so a known token
/// costs one lookup and one comparison, and no hash. Users with the same roles share their grants,
/// which are compiled again only after a change of roles.
class Authenticator {
 public:
  explicit Authenticator(AccessControl& control);

  /// An Ouro token, or else a JWT. `source` is the client's address, with its port.
  Authentication by_bearer(std::string_view text, std::string_view source, const Clock& clock);
  /// An AWS access key id. The caller must still verify the request's signature.
  Authentication by_access_key(std::string_view id, const Clock& clock);
  /// The sigv4_key() of a principal from by_access_key().
  Sha256Digest signing_key(const Principal& principal, std::string_view scope);
  /// `peer` has a client certificate.
  Authentication by_certificate(const HttpPeer& peer);
  /// A client without credentials in permissive mode. It has every verb but auth, so that it cannot
  /// leave itself a token for the time when credentials are required.
  const std::shared_ptr<const Principal>& anonymous();

  /// The JWT if by_bearer() has just verified it, even if it names no user; otherwise null.
  std::shared_ptr<const VerifiedJwt> known_jwt(std::string_view text) {
    return verifier_.known(text);
  }

  /// Whether the token claims to have been issued after the last epoch that this node has applied.
  bool is_ahead(std::string_view text) const;

  /// Of a principal that has a user, by the newest metadata, settings and keys.
  Standing standing(const Principal& principal, const Clock& clock);

 private:
  struct KnownToken {
    std::string text;
    std::shared_ptr<const Principal> principal;
    std::string scope{};  // of the last signed request
    Sha256Digest signing_key{};
  };
  using Principals = std::map<std::string, std::shared_ptr<const Principal>, std::less<>>;
  // Bounds of the caches: the prefixes and role names of all compiled grants, and the number of
  // certificates and of JWTs.
  static constexpr std::size_t cached_prefixes_max = 100'000;
  static constexpr std::size_t cached_credentials_max = 2048;

  /// Returns the newest state, and empties the caches that are out of date or full.
  std::shared_ptr<const cluster::State> refresh();
  /// Null if the token is malformed, unknown, wrong, revoked or expired.
  std::shared_ptr<const Principal> by_token(std::string_view text, const Clock& clock);
  Authentication by_jwt(const JwtVerdict& verdict);
  /// The same credentials as `principal` by the newest state; null if they are no longer valid.
  std::shared_ptr<const Principal> renewed(const Principal& principal, const Clock& clock);
  /// Null if there is no user of that name.
  std::shared_ptr<const Principal> user_of(const cluster::AccessState& access,
                                           std::string_view name);
  std::shared_ptr<const GrantSet> compiled(const cluster::AccessState& access,
                                           std::vector<std::string> roles);

  AccessControl& control_;
  JwtVerifier verifier_;
  Epoch revision_ = 0;
  std::uint64_t trust_version_ = 0;
  std::shared_ptr<const void> roles_;  // the identity of the roles in grants_
  std::size_t cached_prefixes_ = 0;
  std::map<std::vector<std::string>, std::shared_ptr<const GrantSet>> grants_;  // by sorted roles
  std::map<std::string, KnownToken, std::less<>> tokens_;                       // by id
  Principals users_;
  Principals certificates_;  // by key
  Principals jwts_;          // by digest
  std::shared_ptr<const Principal> anonymous_;
};

/// The roles of the user that `principal` names, and those that its JWT names and that exist.
std::vector<std::string> roles_of(const cluster::AccessState& access, const Principal& principal);

}  // namespace ouro::security
