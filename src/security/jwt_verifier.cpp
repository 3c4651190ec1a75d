#include "security/jwt_verifier.hpp"

#include "security/jose_json.hpp"
#include "security/token.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace ouro::security {
namespace {

/// What a cached token takes besides its texts.
constexpr std::size_t jwt_entry_bytes = 500;

JwtVerdict jwt_rejected(std::string_view reason, Rejection::Kind kind = Rejection::Kind::invalid) {
  return {nullptr, {kind, reason}};
}

/// Empty if the token is valid at `now`.
std::string_view problem_with_time(WallTime not_before, WallTime expires, WallTime now) {
  if (expires == 0) return "the JWT has no expiry (exp)";
  if (now >= expires) return "the JWT has expired";
  return not_before > now + JwtVerifier::not_before_leeway ? "the JWT is not valid yet (nbf)" : "";
}

/// A token without a key id needs a set with only one suitable key, so that it costs one check.
const Jwk* key_for(const Jwt& jwt, const std::vector<Jwk>& keys) {
  const Jwk* found = nullptr;
  for (const Jwk& key : keys) {
    if (!key.key.suits(jwt.algorithm)) continue;
    if (!key.algorithm.empty() && key.algorithm != jwt.algorithm) continue;
    if (!jwt.key_id.empty() && key.id == jwt.key_id) return &key;
    if (!jwt.key_id.empty()) continue;
    if (found != nullptr) return nullptr;
    found = &key;
  }
  return found;
}

std::vector<std::string> roles_named_by(const Jwt& jwt, const NameMap& rules) {
  std::set<std::string> roles;
  for (const std::string& group : jwt.groups)
    if (std::string role = rules.map(group); !role.empty()) roles.insert(std::move(role));
  return {roles.begin(), roles.end()};
}

VerifiedJwt verified_jwt(std::string_view text, const Jwt& jwt, const JwtSettings& settings) {
  return {.text = std::string(text),
          .digest = secure_digest(text),
          .user = settings.users.map(jwt.name),
          .roles = roles_named_by(jwt, settings.roles),
          .not_before = jwt.not_before,
          .expires = jwt.expires,
          .issuer = settings.issuer,
          .subject = jwt.subject,
          .name = jwt.name,
          .groups_omitted = jwt.groups_omitted};
}

}  // namespace

JwtVerdict JwtVerifier::verify(std::string_view text, std::string_view source, const Clock& clock) {
  return decide(text, secure_digest(text), &source, clock);
}

JwtVerdict JwtVerifier::verify_again(const VerifiedJwt& jwt, const Clock& clock) {
  return decide(jwt.text, jwt.digest, nullptr, clock);
}

// The cache is keyed by digest, so the time of a lookup reveals nothing about other tokens.
JwtVerdict JwtVerifier::decide(std::string_view text, const std::string& digest,
                               const std::string_view* source, const Clock& clock) {
  if (std::shared_ptr<const VerifiedJwt> known = recall(digest)) {
    const std::string_view problem =
        problem_with_time(known->not_before, known->expires, clock.wall());
    return problem.empty() ? JwtVerdict{std::move(known)} : jwt_rejected(problem);
  }
  JwtVerdict verdict = examine(text, source, clock);
  if (verdict.jwt != nullptr) remember(verdict.jwt);
  return verdict;
}

std::shared_ptr<const VerifiedJwt> JwtVerifier::known(std::string_view text) {
  return recall(secure_digest(text));
}

// The signature is checked last, because it costs the most.
JwtVerdict JwtVerifier::examine(std::string_view text, const std::string_view* source,
                                const Clock& clock) {
  constexpr Rejection::Kind unrecognized = Rejection::Kind::unrecognized;
  const std::shared_ptr<const Trust> trust = trust_.current();
  if (trust->settings.issuers.empty())
    return jwt_rejected("the token is not an Ouro token, and this node has no jwt_issuer",
                        unrecognized);
  const std::optional<Jwt> jwt = parse_jwt(text, trust->settings.issuers);
  if (!jwt)
    return jwt_rejected("the token is neither an Ouro token nor a signed JWT of at most 24 KiB",
                        unrecognized);
  if (!jwt->known_issuer)
    return jwt_rejected("the issuer of the JWT (iss) is not this node's jwt_issuer", unrecognized);
  if (!jwt->issuer)
    return jwt_rejected(
        "the audience of the JWT (aud) does not include this node's jwt_audience; if the audience "
        "is in another claim, check jwt_audience_claim",
        unrecognized);
  const std::size_t issuer = *jwt->issuer;
  const JwtSettings& settings = trust->settings.issuers[issuer].jwt;
  if (text.size() > settings.token_bytes_max)
    return jwt_rejected("the JWT is larger than this node's jwt_max_kib", unrecognized);
  if (!is_signature_algorithm(jwt->algorithm))
    return jwt_rejected("the algorithm of the JWT (alg) must be RSA, ECDSA or EdDSA");
  const std::string_view problem = problem_with_time(jwt->not_before, jwt->expires, clock.wall());
  if (!problem.empty()) return jwt_rejected(problem);
  const KeySet& set = trust->key_sets[issuer];
  const Jwk* const key = set.keys != nullptr ? key_for(*jwt, *set.keys) : nullptr;
  const std::string_view wanted = jwt->key_id.empty() ? text : std::string_view(jwt->key_id);
  if (key == nullptr) return {nullptr, reject_unknown_key(*trust, issuer, wanted, clock.now())};
  if (source != nullptr && !may_fail(*source, clock.now()))
    return jwt_rejected("too many JWTs with wrong signatures are arriving: retry",
                        Rejection::Kind::undecided);
  if (!key->key.verifies(jwt->algorithm, jwt->signed_part, jwt->signature)) {
    if (source != nullptr) {
      ++failures_;
      ++failures_by_source_[std::string(*source)];
    }
    // Without a key id, a wrong signature is the only sign of a new key.
    if (jwt->key_id.empty())
      return {nullptr, reject_unknown_key(*trust, issuer, wanted, clock.now())};
    trust_.request_reload(issuer);  // the issuer may have replaced the key and kept its id
    return jwt_rejected("the signature of the JWT is wrong");
  }
  return {std::make_shared<const VerifiedJwt>(verified_jwt(text, *jwt, settings))};
}

// An issuer may publish a key at the moment when it first signs with it. Only a load that began
// after the key was first asked for shows that the issuer does not have it.
Rejection JwtVerifier::reject_unknown_key(const Trust& trust, std::size_t issuer,
                                          std::string_view key, Instant now) {
  const KeySet& set = trust.key_sets[issuer];
  if (!set.problem.empty())
    return {Rejection::Kind::undecided,
            "this node cannot load the keys of the JWT issuer: use another node, and see ouro "
            "doctor"};
  const Instant missed =
      trust_.first_missed(trust.settings.issuers[issuer].name + secure_digest(key), now);
  trust_.request_reload(issuer);
  if (set.attempted > missed)
    return {Rejection::Kind::invalid,
            "the issuer's key set has no key for the id (kid), algorithm (alg) and signature of "
            "the JWT"};
  return {Rejection::Kind::undecided, "this node is loading the keys of the JWT issuer: retry"};
}

std::shared_ptr<const VerifiedJwt> JwtVerifier::recall(const std::string& digest) {
  if (const std::uint64_t version = trust_.version(); version != version_) {
    version_ = version;
    newer_.clear();
    older_.clear();
    newer_bytes_ = 0;
  }
  if (const auto found = newer_.find(digest); found != newer_.end()) return found->second;
  const auto old = older_.extract(digest);
  if (old.empty()) return nullptr;
  remember(old.mapped());
  return old.mapped();
}

void JwtVerifier::remember(const std::shared_ptr<const VerifiedJwt>& jwt) {
  std::size_t bytes = jwt_entry_bytes + jwt->text.size() + jwt->issuer.size() +
                      jwt->subject.size() + jwt->name.size();
  for (const std::string& role : jwt->roles) bytes += sizeof(std::string) + role.size();
  if (newer_bytes_ + bytes > generation_bytes_max) {
    older_ = std::exchange(newer_, {});
    newer_bytes_ = 0;
  }
  newer_bytes_ += bytes;
  newer_.emplace(jwt->digest, jwt);
}

bool JwtVerifier::may_fail(std::string_view source, Instant now) {
  if (now >= window_end_) {
    window_end_ = now + std::chrono::seconds(1);
    failures_ = 0;
    failures_by_source_.clear();
  }
  const auto found = failures_by_source_.find(source);
  return failures_ < failures_max &&
         (found == failures_by_source_.end() || found->second < failures_per_source);
}

}  // namespace ouro::security
