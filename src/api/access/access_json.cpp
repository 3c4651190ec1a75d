#include "api/access/access_json.hpp"

#include "api/http/json_parts.hpp"
#include "cluster/state/access_rules.hpp"
#include "runtime/http.hpp"
#include "security/access_control.hpp"
#include "security/authenticator.hpp"
#include "security/jose_json.hpp"
#include "security/token.hpp"

#include <array>
#include <chrono>
#include <span>
#include <utility>

namespace ouro::api {
namespace {

Json grant_object(const cluster::Grant& grant) {
  Json object = Json::object();
  if (!grant.bucket.empty()) {
    object["bucket"] = grant.bucket;
    put_bytes(object, "prefix", grant.prefix);
  }
  object["verbs"] = cluster::verb_names(grant.verbs);
  return object;
}

Json grant_array(const std::vector<cluster::Grant>& grants) {
  Json array = Json::array();
  for (const cluster::Grant& grant : grants) array.push_back(grant_object(grant));
  return array;
}

Json role_object(std::string_view name, const cluster::Role& role) {
  return {{"name", name},
          {"builtin", cluster::builtin_roles().contains(name)},
          {"grants", grant_array(role.grants)}};
}

Json user_object(std::string_view name, const cluster::User& user) {
  Json object{{"name", name}, {"roles", user.roles}};
  if (user.rate_limit != 0) object["rate_limit"] = user.rate_limit;
  if (user.byte_rate_limit != 0) object["byte_rate_limit"] = user.byte_rate_limit;
  return object;
}

Json token_object(std::string_view id, const cluster::AccessToken& token) {
  Json object{{"id", id}, {"user", token.user}, {"created", rfc3339(token.created)}};
  if (token.expires != 0) object["expires"] = rfc3339(token.expires);
  if (!token.salt.empty()) object["aws"] = true;
  return object;
}

Json revocation_object(std::string_view key, const cluster::Revocation& revocation) {
  return {{"id", key}, {"revoked", rfc3339(revocation.revoked)}};
}

Json role_array(const cluster::AccessState& access, bool with_builtin) {
  Json array = Json::array();
  if (with_builtin)
    for (const auto& [name, role] : cluster::builtin_roles())
      array.push_back(role_object(name, role));
  for (const auto& [name, role] : access.roles) array.push_back(role_object(name, role));
  return array;
}

Json user_array(const cluster::AccessState& access) {
  Json array = Json::array();
  for (const auto& [name, user] : access.users) array.push_back(user_object(name, user));
  return array;
}

bool grant_decides(const cluster::Grant& grant, const AccessQuestion& question) {
  const security::GrantSet alone(std::span(&grant, 1));
  if (cluster::cluster_verbs.has_any(question.verb)) return alone.verbs().has_any(question.verb);
  return alone.allows_key(question.verb, question.bucket, question.key);
}

std::string subject_of(const AccessQuestion& question) {
  std::string text(cluster::verb_name(question.verb));
  if (cluster::cluster_verbs.has_any(question.verb)) return text;
  return text + (question.key.empty() ? " on the whole bucket " : " on this key of bucket ") +
         question.bucket;
}

std::string denial_reason(const cluster::AccessState& access, const cluster::User& user,
                          const AccessQuestion& question) {
  if (user.roles.empty()) return "user " + question.user + " has no roles";
  std::string text = "none of the roles of user " + question.user + " (";
  for (const std::string& role : user.roles)
    text.append(&role == &user.roles.front() ? "" : ", ").append(role);
  text += ") grants " + subject_of(question);
  const security::GrantSet all(security::grants_of(access, user));
  if (all.verbs_in(question.bucket).has_any(question.verb))
    text += "; the verb is granted on other prefixes of the bucket";
  return text;
}

}  // namespace

std::string role_json(std::string_view name, const cluster::Role& role) {
  return dump_json(role_object(name, role));
}

std::string user_json(std::string_view name, const cluster::User& user) {
  return dump_json(user_object(name, user));
}

std::string token_json(std::string_view id, const cluster::AccessToken& token,
                       std::string_view text) {
  Json object = token_object(id, token);
  if (const auto parts = security::parse_token(text); parts && !token.salt.empty()) {
    object["access_key_id"] = text;
    object["secret_access_key"] = security::aws_secret(parts->stem, token.salt);
  } else if (!text.empty()) {
    object["token"] = text;
  }
  return dump_json(object);
}

std::string roles_json(const cluster::AccessState& access) {
  return dump_json(Json{{"roles", role_array(access, true)}});
}

std::string users_json(const cluster::AccessState& access) {
  return dump_json(Json{{"users", user_array(access)}});
}

bool is_expired(const cluster::AccessToken& token, WallTime now) {
  return token.expires != 0 && token.expires <= now;
}

std::string tokens_json(const cluster::AccessState& access, std::string_view user, WallTime now) {
  Json tokens = Json::array();
  for (const auto& [id, token] : access.tokens)
    if ((user.empty() || token.user == user) && !is_expired(token, now))
      tokens.push_back(token_object(id, token));
  return dump_json(Json{{"tokens", std::move(tokens)}});
}

std::string revocation_json(std::string_view key, const cluster::Revocation& revocation) {
  return dump_json(revocation_object(key, revocation));
}

std::string revocations_json(const cluster::AccessState& access) {
  Json all = Json::array();
  for (const auto& [key, revocation] : access.revocations)
    all.push_back(revocation_object(key, revocation));
  return dump_json(Json{{"revocations", std::move(all)}});
}

std::string access_export_json(const cluster::AccessState& access) {
  Json document{{"roles", role_array(access, false)}, {"users", user_array(access)}};
  for (const auto& entry : access.revocations) document["revoked_keys"].push_back(entry.first);
  return dump_json(document);
}

std::string with_pending(std::string_view document, const std::vector<std::string>& nodes) {
  Json object = Json::parse(document, nullptr, false);
  object["pending"] = nodes;
  return dump_json(object);
}

std::string whoami_json(const cluster::AccessState& access, security::AuthMode mode,
                        const Caller& caller) {
  const security::Principal* const principal = caller.principal();
  Json document{{"mode", security::mode_name(mode)}, {"user", nullptr}, {"via", "anonymous"}};
  cluster::User user{{std::string(cluster::admin_name)}};
  if (!caller.user().empty()) {
    document["user"] = principal->user;
    document["via"] = principal->certificate ? "certificate" : principal->jwt ? "jwt" : "token";
    if (principal->certificate)
      document["certificate_key"] = principal->certificate->certificate_key;
    if (!principal->token_id.empty()) document["token_id"] = principal->token_id;
    if (principal->expires != 0) document["expires"] = rfc3339(principal->expires);
    user =
        access.users.contains(principal->user) ? access.users.at(principal->user) : cluster::User();
    user.roles = security::roles_of(access, *principal);
  }
  const Verbs verbs = principal != nullptr ? principal->grants->verbs() : cluster::all_verbs();
  std::vector<cluster::Grant> grants = security::grants_of(access, user);
  if (caller.user().empty()) {
    user.roles.clear();
    for (cluster::Grant& grant : grants) grant.verbs.bits &= verbs.bits;
  }
  document["roles"] = user.roles;
  document["grants"] = grant_array(grants);
  document["verbs"] = cluster::verb_names(verbs);
  if (user.rate_limit != 0) document["rate_limit"] = user.rate_limit;
  if (user.byte_rate_limit != 0) document["byte_rate_limit"] = user.byte_rate_limit;
  return dump_json(document);
}

std::string decision_json(const cluster::AccessState& access, const AccessQuestion& question,
                          const Caller& caller) {
  cluster::User user;
  if (!caller.user().empty() && caller.user() == question.user)
    user.roles = security::roles_of(access, *caller.principal());
  else if (access.users.contains(question.user))
    user = access.users.at(question.user);
  else
    return dump_json(Json{{"allowed", false}, {"reason", "there is no user " + question.user}});
  for (const std::string& name : user.roles)
    for (const cluster::Grant& grant : cluster::find_role(access, name)->grants) {
      if (!grant_decides(grant, question)) continue;
      const std::string reason = "role " + name + " grants " + subject_of(question);
      return dump_json(Json{
          {"allowed", true}, {"reason", reason}, {"role", name}, {"grant", grant_object(grant)}});
    }
  return dump_json(Json{{"allowed", false}, {"reason", denial_reason(access, user, question)}});
}

std::string access_status_json(const security::AccessControl& control, Epoch revision,
                               const Clock& clock) {
  const Instant now = clock.now();
  constexpr std::array<std::string_view, 3> freshness{"current", "loading", "stale"};
  Json document{{"mode", security::mode_name(control.mode())}, {"revision", revision}};
  if (control.mode() != security::AuthMode::off)
    document["grants"] = freshness.at(static_cast<std::size_t>(control.freshness(now)));
  if (control.awaits_staleness_choice()) document["staleness_unbounded"] = true;
  if (const Instant confirmed = control.confirmed_at(); confirmed != Instant::min())
    document["confirmed_seconds_ago"] = std::chrono::duration<double>(now - confirmed).count();
  const std::shared_ptr<const security::Trust> trust = control.identity.current();
  std::size_t fewest_keys = security::jwks_keys_max;
  for (const security::KeySet& set : trust->key_sets)
    fewest_keys = std::min(fewest_keys, set.keys != nullptr ? set.keys->size() : 0);
  if (!trust->key_sets.empty()) document["jwks_keys"] = fewest_keys;
  if (const std::string problems = trust->problems(); !problems.empty())
    document["jwks_error"] = problems;
  document["anonymous_requests"] = control.counters.anonymous.value();
  document["audit_dropped"] = control.audit.dropped();
  if (const WallTime at = control.audit.dropped_at(); at != 0)
    document["audit_dropped_seconds_ago"] = (std::max(clock.wall(), at) - at) / 1'000'000;
  for (const security::AuditLog* const log : control.audit.logs())
    if (std::string problem = log->problem(); !problem.empty())
      document["audit_error"] = std::move(problem);
  return dump_json(document);
}

std::optional<Epoch> revision_in(const NodeDocument& document) {
  const Json status = Json::parse(document.text, nullptr, false);
  if (!status.is_object() || !status.contains("revision") ||
      !status["revision"].is_number_unsigned())
    return std::nullopt;
  return status["revision"].get<Epoch>();
}

}  // namespace ouro::api
