// Finds the user of a token or certificate, and that user's grants.
#pragma once

#include "base/node_id.hpp"
#include "runtime/clock.hpp"
#include "security/grant_set.hpp"
#include "security/rate_limiter.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace ouro::cluster {
struct State;
}

namespace ouro::security {

class AccessControl;

/// Who makes a request, with the rights that applied at that moment. Immutable.
struct Principal {
  std::string user;      ///< Empty: anonymous.
  std::string token_id;  ///< Empty: authenticated by certificate, or anonymous.
  WallTime expires = 0;  ///< Of the token; 0: never.
  std::shared_ptr<const GrantSet> grants;
  std::shared_ptr<RateLimiter> limiter;  ///< Null: unlimited.
};

/// What has become of a principal's rights.
enum class Standing : std::uint8_t { intact, credentials_invalid, grants_reduced };

/// For use on one event loop. Caches principals until the next change of users, roles or tokens,
/// so a known token costs one lookup and one comparison, and no hash.
class Authenticator {
 public:
  explicit Authenticator(AccessControl& control) : control_(control) {}

  /// Null if the token is malformed, unknown, wrong, revoked or expired.
  std::shared_ptr<const Principal> by_token(std::string_view text, const Clock& clock);
  /// Null if there is no user of that name.
  std::shared_ptr<const Principal> by_name(std::string_view user);
  /// A client without credentials in permissive mode. It has every verb but auth, so that it cannot
  /// leave itself a token for the time when credentials are required.
  const std::shared_ptr<const Principal>& anonymous();

  /// Whether the token claims to have been issued after the last epoch that this node has applied.
  bool is_ahead(std::string_view text) const;

  /// Of a principal that has a user, by the newest metadata.
  Standing standing(const Principal& principal, const Clock& clock);

 private:
  struct KnownToken {
    std::string text;
    std::shared_ptr<const Principal> principal;
  };
  /// Bounds the cache: the prefixes of all cached users.
  static constexpr std::size_t cached_prefixes_max = 100'000;

  /// Returns the newest state, and empties the cache if it is out of date or full.
  std::shared_ptr<const cluster::State> refresh();
  std::shared_ptr<const Principal> user_of(const cluster::AccessState& access,
                                           std::string_view name);

  AccessControl& control_;
  Epoch revision_ = 0;
  std::size_t cached_prefixes_ = 0;
  std::map<std::string, KnownToken, std::less<>> tokens_;  // by id
  std::map<std::string, std::shared_ptr<const Principal>, std::less<>> users_;
  std::shared_ptr<const Principal> anonymous_;
};

}  // namespace ouro::security
