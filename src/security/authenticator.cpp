#include "security/authenticator.hpp"

#include "cluster/state/access_rules.hpp"
#include "security/access_control.hpp"
#include "security/token.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace ouro::security {
namespace {

bool has_expired(WallTime expires, const Clock& clock) {
  return expires != 0 && clock.wall() >= expires;
}

}  // namespace

std::shared_ptr<const cluster::State> Authenticator::refresh() {
  std::shared_ptr<const cluster::State> state = control_.state();
  if (state->access.revision != revision_ || cached_prefixes_ > cached_prefixes_max) {
    revision_ = state->access.revision;
    cached_prefixes_ = 0;
    tokens_.clear();
    users_.clear();
  }
  return state;
}

std::shared_ptr<const Principal> Authenticator::user_of(const cluster::AccessState& access,
                                                        std::string_view name) {
  if (const auto cached = users_.find(name); cached != users_.end()) return cached->second;
  const auto user = access.users.find(name);
  if (user == access.users.end()) return nullptr;
  auto principal = std::make_shared<Principal>();
  principal->user = user->first;
  principal->grants = std::make_shared<const GrantSet>(grants_of(access, user->second));
  if (user->second.rate_limit != 0)
    principal->limiter = control_.limiter_for(user->first, user->second.rate_limit);
  cached_prefixes_ += principal->grants->size();
  users_.emplace(user->first, principal);
  return principal;
}

std::shared_ptr<const Principal> Authenticator::by_name(std::string_view user) {
  const std::shared_ptr<const cluster::State> state = refresh();
  return user_of(state->access, user);
}

std::shared_ptr<const Principal> Authenticator::by_token(std::string_view text,
                                                         const Clock& clock) {
  if (!text.starts_with(token_prefix)) return nullptr;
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

Standing Authenticator::standing(const Principal& principal, const Clock& clock) {
  const std::shared_ptr<const cluster::State> state = refresh();
  const bool revoked =
      !principal.token_id.empty() && !state->access.tokens.contains(principal.token_id);
  if (revoked || has_expired(principal.expires, clock)) return Standing::credentials_invalid;
  const std::shared_ptr<const Principal> now = user_of(state->access, principal.user);
  if (now == nullptr) return Standing::credentials_invalid;
  const bool intact = now->grants == principal.grants || now->grants->covers(*principal.grants);
  return intact ? Standing::intact : Standing::grants_reduced;
}

}  // namespace ouro::security
