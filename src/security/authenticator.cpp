#include "security/authenticator.hpp"

#include "base/sigv4.hpp"
#include "cluster/state/access_rules.hpp"
#include "runtime/http.hpp"
#include "security/access_control.hpp"
#include "security/token.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::security {
namespace {

bool has_expired(WallTime expires, const Clock& clock) {
  return expires != 0 && clock.wall() >= expires;
}

Authentication not_authenticated(std::string_view reason,
                                 Rejection::Kind kind = Rejection::Kind::invalid) {
  return {nullptr, {kind, reason}};
}

std::string user_of_certificate(const HttpPeer& peer, const NameMap& rules) {
  if (rules.empty()) return peer.certificate_name;
  std::vector<std::string> names = peer.certificate_sans;
  names.push_back("CN:" + peer.certificate_name);
  return rules.map(names);
}

}  // namespace

std::vector<std::string> roles_of(const cluster::AccessState& access, const Principal& principal) {
  std::vector<std::string> roles;
  if (const auto user = access.users.find(principal.user); user != access.users.end())
    roles = user->second.roles;
  if (principal.jwt == nullptr) return roles;
  for (const std::string& role : principal.jwt->roles)
    if (cluster::find_role(access, role) != nullptr && std::ranges::count(roles, role) == 0)
      roles.push_back(role);
  return roles;
}

Authenticator::Authenticator(AccessControl& control)
    : control_(control), verifier_(control.identity) {}

std::shared_ptr<const cluster::State> Authenticator::refresh() {
  std::shared_ptr<const cluster::State> state = control_.state();
  const std::uint64_t trust_version = control_.identity.version();
  const bool full = cached_prefixes_ > cached_prefixes_max;
  if (state->access.revision == revision_ && trust_version == trust_version_ && !full) return state;
  revision_ = state->access.revision;
  trust_version_ = trust_version;
  tokens_.clear();
  users_.clear();
  certificates_.clear();
  jwts_.clear();
  if (full || state->access.roles.identity() != roles_) {
    roles_ = state->access.roles.identity();
    grants_.clear();
    cached_prefixes_ = 0;
  }
  return state;
}

std::shared_ptr<const GrantSet> Authenticator::compiled(const cluster::AccessState& access,
                                                        std::vector<std::string> roles) {
  std::ranges::sort(roles);
  std::shared_ptr<const GrantSet>& grants = grants_[roles];
  if (grants != nullptr) return grants;
  cached_prefixes_ += roles.size();
  grants = std::make_shared<const GrantSet>(grants_of(access, cluster::User{std::move(roles)}));
  cached_prefixes_ += grants->size();
  return grants;
}

std::shared_ptr<const Principal> Authenticator::user_of(const cluster::AccessState& access,
                                                        std::string_view name) {
  if (const auto cached = users_.find(name); cached != users_.end()) return cached->second;
  const auto user = access.users.find(name);
  if (user == access.users.end()) return nullptr;
  auto principal = std::make_shared<Principal>();
  principal->user = user->first;
  principal->grants = compiled(access, user->second.roles);
  if (user->second.rate_limit != 0)
    principal->limiter =
        control_.limiter_for(user->first, RateUnit::requests, user->second.rate_limit);
  if (const std::uint64_t bytes = user->second.byte_rate_limit; bytes != 0)
    principal->byte_limiter = control_.limiter_for(user->first, RateUnit::bytes, bytes);
  users_.emplace(user->first, principal);
  return principal;
}

Authentication Authenticator::by_certificate(const HttpPeer& peer) {
  const std::shared_ptr<const cluster::State> state = refresh();
  if (const auto cached = certificates_.find(peer.certificate_key); cached != certificates_.end()) {
    // Certificates with different names may share a key.
    const HttpPeer& known = *cached->second->certificate;
    if (known.certificate_name == peer.certificate_name &&
        known.certificate_sans == peer.certificate_sans)
      return {cached->second};
  }
  if (state->access.revocations.contains(peer.certificate_key))
    return not_authenticated("the key of the client certificate was revoked");
  const std::shared_ptr<const Trust> trust = control_.identity.current();
  const NameMap& rules = trust->settings.certificate_users;
  const auto user = user_of(state->access, user_of_certificate(peer, rules));
  if (user == nullptr)
    return not_authenticated(
        rules.empty() ? "there is no user with the common name of the client certificate"
                      : "certificate_users maps the client certificate to no existing user",
        Rejection::Kind::unrecognized);
  auto principal = std::make_shared<Principal>(*user);
  principal->certificate = std::make_shared<const HttpPeer>(peer);
  if (certificates_.size() >= cached_credentials_max) certificates_.clear();
  certificates_[peer.certificate_key] = principal;
  return {std::move(principal)};
}

Authentication Authenticator::by_bearer(std::string_view text, std::string_view source,
                                        const Clock& clock) {
  if (!text.starts_with(token_prefix))
    return by_jwt(verifier_.verify(text, source.substr(0, source.rfind(':')), clock));
  std::shared_ptr<const Principal> principal = by_token(text, clock);
  if (principal != nullptr && !principal->aws_secret.empty())
    return not_authenticated("this is an AWS access key id, which only signs DynamoDB requests");
  return {std::move(principal),
          {Rejection::Kind::invalid,
           "the token is not valid: it is malformed, unknown, expired or revoked"}};
}

Authentication Authenticator::by_access_key(std::string_view id, const Clock& clock) {
  constexpr std::string_view reason =
      "the access key id is unknown, expired or revoked: create one with ouro token create USER "
      "--aws";
  if (!id.starts_with(token_prefix))
    return not_authenticated(reason, Rejection::Kind::unrecognized);
  std::shared_ptr<const Principal> principal = by_token(id, clock);
  if (principal == nullptr || principal->aws_secret.empty()) return not_authenticated(reason);
  return {std::move(principal)};
}

Sha256Digest Authenticator::signing_key(const Principal& principal, std::string_view scope) {
  const auto cached = tokens_.find(principal.token_id);
  if (cached == tokens_.end() || scope.empty()) return sigv4_key(principal.aws_secret, scope);
  KnownToken& known = cached->second;
  if (known.scope != scope) {
    known.scope = scope;
    known.signing_key = sigv4_key(principal.aws_secret, scope);
  }
  return known.signing_key;
}

Authentication Authenticator::by_jwt(const JwtVerdict& verdict) {
  const std::shared_ptr<const VerifiedJwt>& jwt = verdict.jwt;
  if (jwt == nullptr) return {nullptr, verdict.rejection};
  if (jwt->user.empty())
    return not_authenticated(
        "the JWT is valid, but jwt_users maps it to no user; a name with characters such as | or + "
        "needs jwt_escape_users");
  const std::shared_ptr<const cluster::State> state = refresh();
  const auto cached = jwts_.find(jwt->digest);
  if (cached != jwts_.end() && cached->second->jwt == jwt) return {cached->second};
  const std::shared_ptr<const Principal> user = user_of(state->access, jwt->user);
  auto principal = std::make_shared<Principal>(user != nullptr ? *user : Principal());
  principal->user = jwt->user;
  principal->expires = jwt->expires;
  principal->jwt = jwt;
  std::vector<std::string> roles = roles_of(state->access, *principal);
  if (user == nullptr && roles.empty())
    return not_authenticated(
        jwt->groups_omitted
            ? "the JWT is valid, but its user does not exist, and its issuer left out the groups "
              "because there are too many"
            : "the JWT is valid, but its user does not exist and jwt_roles maps it to no existing "
              "role");
  principal->grants = compiled(state->access, std::move(roles));
  if (jwts_.size() >= cached_credentials_max) jwts_.clear();
  jwts_[jwt->digest] = principal;
  return {std::move(principal)};
}

std::shared_ptr<const Principal> Authenticator::by_token(std::string_view text,
                                                         const Clock& clock) {
  const std::shared_ptr<const cluster::State> state = refresh();
  const auto cached = tokens_.find(text.substr(token_prefix.size(), cluster::token_id_size));
  if (cached != tokens_.end()) {
    const KnownToken& known = cached->second;
    const bool valid =
        equal_secrets(known.text, text) && !has_expired(known.principal->expires, clock);
    return valid ? known.principal : nullptr;
  }
  const std::optional<TokenParts> parts = parse_token(text);
  if (!parts) return nullptr;
  const auto stored = state->access.tokens.find(parts->id);
  if (stored == state->access.tokens.end()) return nullptr;
  const cluster::AccessToken& token = stored->second;
  if (!equal_secrets(secure_digest(parts->stem), token.digest) || parts->epoch != token.epoch ||
      has_expired(token.expires, clock))
    return nullptr;
  const std::shared_ptr<const Principal> user = user_of(state->access, token.user);
  if (user == nullptr) return nullptr;
  auto principal = std::make_shared<Principal>(*user);
  principal->token_id = stored->first;
  principal->expires = token.expires;
  if (!token.salt.empty()) principal->aws_secret = aws_secret(parts->stem, token.salt);
  tokens_.emplace(stored->first, KnownToken{std::string(text), principal});
  return principal;
}

const std::shared_ptr<const Principal>& Authenticator::anonymous() {
  if (anonymous_ == nullptr) {
    std::vector<cluster::Grant> grants(1);
    grants[0].bucket = cluster::all_buckets;
    grants[0].verbs.bits = cluster::all_verbs().bits & ~Verbs(Verb::auth).bits;
    auto principal = std::make_shared<Principal>();
    principal->grants = std::make_shared<const GrantSet>(grants);
    anonymous_ = std::move(principal);
  }
  return anonymous_;
}

bool Authenticator::is_ahead(std::string_view text) const {
  const std::optional<TokenParts> parts = parse_token(text);
  if (!parts) return false;
  const std::shared_ptr<const cluster::State> state = control_.state();
  return parts->epoch > state->epoch && !state->access.tokens.contains(parts->id);
}

std::shared_ptr<const Principal> Authenticator::renewed(const Principal& principal,
                                                        const Clock& clock) {
  if (principal.jwt != nullptr)
    return by_jwt(verifier_.verify_again(*principal.jwt, clock)).principal;
  if (principal.certificate != nullptr) return by_certificate(*principal.certificate).principal;
  const std::shared_ptr<const cluster::State> state = refresh();
  const bool valid =
      state->access.tokens.contains(principal.token_id) && !has_expired(principal.expires, clock);
  return valid ? user_of(state->access, principal.user) : nullptr;
}

Standing Authenticator::standing(const Principal& principal, const Clock& clock) {
  const std::shared_ptr<const Principal> now = renewed(principal, clock);
  if (now == nullptr || now->user != principal.user) return Standing::credentials_invalid;
  const bool intact = now->grants == principal.grants || now->grants->covers(*principal.grants);
  return intact ? Standing::intact : Standing::grants_reduced;
}

}  // namespace ouro::security
