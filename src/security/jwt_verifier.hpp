// Decides whether a JWT is valid (RFC 8725), and which user and roles it names.
#pragma once

#include "runtime/clock.hpp"
#include "security/identity_trust.hpp"
#include "security/rejection.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::security {

/// A token whose issuer, audience and signature are right. Immutable.
struct VerifiedJwt {
  std::string text;
  std::string digest;  ///< secure_digest() of the text.
  std::string user;
  std::vector<std::string> roles;  ///< Sorted and distinct. They need not exist.
  WallTime not_before = 0;
  WallTime expires = 0;
  std::string issuer;
  std::string subject;
  std::string name;             ///< The value of the user claim, before the rules mapped it.
  bool groups_omitted = false;  ///< See Jwt.
};

struct JwtVerdict {
  std::shared_ptr<const VerifiedJwt> jwt{};  ///< Null if it is rejected.
  Rejection rejection{};
};

/// For use on one event loop. A token costs one signature check, and then one hash for as long as
/// it is cached. Borrows its argument.
class JwtVerifier {
 public:
  /// The issuer's clock may be ahead by this much. Expiry has no allowance.
  static constexpr WallTime not_before_leeway = 60'000'000;
  /// The cache has two generations of this size, and drops the older when the newer is full.
  static constexpr std::size_t generation_bytes_max = std::size_t{2} << 20;
  /// Wrong signatures per second, from one address and from all. Beyond that, tokens that are not
  /// cached are left undecided for the rest of the second.
  static constexpr unsigned failures_per_source = 20, failures_max = 200;

  explicit JwtVerifier(IdentityTrust& trust) : trust_(trust) {}

  /// `source` is the client's address without its port.
  JwtVerdict verify(std::string_view text, std::string_view source, const Clock& clock);
  /// The same for a token that was valid before, by the present time, settings and keys. The limit
  /// on failures does not apply.
  JwtVerdict verify_again(const VerifiedJwt& jwt, const Clock& clock);
  /// The token if it was verified recently, or else null. Checks nothing.
  std::shared_ptr<const VerifiedJwt> known(std::string_view text);

  std::size_t cached() const { return newer_.size() + older_.size(); }

 private:
  using Generation = std::map<std::string, std::shared_ptr<const VerifiedJwt>, std::less<>>;

  /// A null `source` is exempt from the limit on failures.
  JwtVerdict decide(std::string_view text, const std::string& digest,
                    const std::string_view* source, const Clock& clock);
  JwtVerdict examine(std::string_view text, const std::string_view* source, const Clock& clock);
  /// `key` names the key that a token needs and the issuer's set lacks.
  Rejection reject_unknown_key(const Trust& trust, std::size_t issuer, std::string_view key,
                               Instant now);
  std::shared_ptr<const VerifiedJwt> recall(const std::string& digest);
  void remember(const std::shared_ptr<const VerifiedJwt>& jwt);
  bool may_fail(std::string_view source, Instant now);

  IdentityTrust& trust_;
  std::uint64_t version_ = 0;
  Generation newer_, older_;
  std::size_t newer_bytes_ = 0;
  Instant window_end_ = Instant::min();
  unsigned failures_ = 0;
  std::map<std::string, unsigned, std::less<>> failures_by_source_;
};

}  // namespace ouro::security
