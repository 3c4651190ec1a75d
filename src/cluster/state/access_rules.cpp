#include "cluster/state/access_rules.hpp"

#include "base/text.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <array>

namespace ouro::cluster {
namespace {

constexpr std::array<std::string_view, verb_count> names_of_verbs{
    "read",    "write",   "delete",  "list",   "watch", "lock",  "bucket_admin",
    "monitor", "metrics", "cluster", "backup", "auth",  "route", "history"};

bool is_plain_name(std::string_view name, std::string_view punctuation, std::size_t size_max) {
  return !name.empty() && name.size() <= size_max && std::ranges::all_of(name, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           punctuation.contains(c);
  });
}

Status check_grant(const Grant& grant) {
  if (grant.verbs.empty() || !all_verbs().has_all(grant.verbs))
    return invalid("a grant needs one or more of the verbs " + verbs_text(all_verbs()));
  if (grant.bucket.empty() && !cluster_verbs.has_all(grant.verbs))
    return invalid("a grant on keys or buckets needs a bucket; \"*\" stands for all buckets");
  const bool one_bucket = !grant.bucket.empty() && grant.bucket != all_buckets;
  if (one_bucket && !is_plain_name(grant.bucket, "._-", StateLimits::bucket_name_bytes))
    return invalid("the bucket of a grant must be a bucket's exact name, or \"*\" for all buckets");
  if (one_bucket && grant.verbs.has_any(cluster_verbs))
    return invalid("the verbs " + verbs_text(cluster_verbs) +
                   " apply to the whole cluster: put them in a grant without a bucket");
  if (!grant.prefix.empty() && grant.verbs.has_any(cluster_verbs))
    return invalid("only the verbs " + verbs_text(key_verbs) +
                   " and bucket_admin can have a prefix: put the others in a grant of their own");
  if (grant.prefix.size() > AccessLimits::prefix_bytes)
    return invalid("a prefix has at most " + std::to_string(AccessLimits::prefix_bytes) + " bytes");
  return {};
}

}  // namespace

Verbs all_verbs() {
  Verbs all;
  all.bits = (1U << verb_count) - 1;
  return all;
}

std::string_view verb_name(Verb verb) { return names_of_verbs.at(static_cast<std::size_t>(verb)); }

std::optional<Verb> verb_named(std::string_view name) {
  const auto* const found = std::ranges::find(names_of_verbs, name);
  if (found == names_of_verbs.end()) return std::nullopt;
  return static_cast<Verb>(found - names_of_verbs.begin());
}

std::vector<std::string> verb_names(Verbs verbs) {
  std::vector<std::string> names;
  for (unsigned i = 0; i < verb_count; ++i)
    if (verbs.has_any(static_cast<Verb>(i))) names.emplace_back(names_of_verbs.at(i));
  return names;
}

std::string verbs_text(Verbs verbs) {
  std::string text;
  for (const std::string& name : verb_names(verbs))
    text.append(text.empty() ? "" : ", ").append(name);
  return text;
}

const std::map<std::string, Role, std::less<>>& builtin_roles() {
  static const auto roles = [] {
    const std::string all(all_buckets);
    Verbs on_buckets = key_verbs;
    on_buckets.add(Verb::bucket_admin);
    std::map<std::string, Role, std::less<>> made;
    made[std::string(admin_name)].grants = {Grant{all, {}, on_buckets},
                                            Grant{{}, {}, cluster_verbs}};
    made["operator"].grants = {Grant{all, {}, Verb::bucket_admin},
                               Grant{{}, {}, {Verb::monitor, Verb::metrics, Verb::cluster}}};
    made["monitor"].grants = {Grant{{}, {}, {Verb::monitor, Verb::metrics}}};
    return made;
  }();
  return roles;
}

const Role* find_role(const AccessState& access, std::string_view name) {
  if (const auto builtin = builtin_roles().find(name); builtin != builtin_roles().end())
    return &builtin->second;
  const auto stored = access.roles.find(name);
  return stored != access.roles.end() ? &stored->second : nullptr;
}

Status check_access_name(std::string_view kind, std::string_view name) {
  // A leading dot would allow "." and "..", which clients remove from a path.
  if (is_plain_name(name, "._-@", AccessLimits::name_bytes) && name.front() != '.') return {};
  return invalid("a " + std::string(kind) + " name has 1 to " +
                 std::to_string(AccessLimits::name_bytes) +
                 " letters, digits, '.', '_', '-' and '@', and does not begin with '.'");
}

Status check_role(std::string_view name, const Role& role) {
  if (Status named = check_access_name("role", name); !named) return named;
  if (builtin_roles().contains(name))
    return invalid("role " + std::string(name) + " is built in and cannot be changed");
  if (role.grants.size() > AccessLimits::grants_per_role)
    return invalid("a role has at most " + std::to_string(AccessLimits::grants_per_role) +
                   " grants: split it into several roles");
  for (const Grant& grant : role.grants)
    if (Status valid = check_grant(grant); !valid) return valid;
  return {};
}

Status check_user(const AccessState& access, std::string_view name, const User& user) {
  if (Status named = check_access_name("user", name); !named) return named;
  if (user.roles.size() > AccessLimits::roles_per_user)
    return invalid("a user has at most " + std::to_string(AccessLimits::roles_per_user) + " roles");
  if (user.rate_limit > AccessLimits::rate_limit)
    return invalid("rate_limit is at most " + std::to_string(AccessLimits::rate_limit));
  for (const std::string& role : user.roles) {
    if (Status named = check_access_name("role", role); !named) return named;
    if (find_role(access, role) == nullptr)
      return invalid("there is no role " + role + ": create it first");
  }
  return {};
}

Status check_token(const AccessState& access, std::string_view id, const AccessToken& token) {
  if (id.size() != token_id_size || !is_lower_hex(id) || token.digest.size() != token_digest_size)
    return invalid("a token has a malformed id or digest");
  if (!token.salt.empty() && token.salt.size() != token_salt_size)
    return invalid("a token has a malformed salt");
  if (Status named = check_access_name("user", token.user); !named) return named;
  if (!access.users.contains(token.user))
    return invalid("there is no user " + token.user + ": create it first");
  return {};
}

Status check_key_fingerprint(std::string_view fingerprint) {
  if (fingerprint.size() == key_fingerprint_size && is_lower_hex(fingerprint)) return {};
  return invalid(
      "a key's fingerprint is the SHA-256 of the certificate's public key, as 64 lower-case "
      "hexadecimal digits");
}

Status check_access(const AccessState& access) {
  for (const auto& [name, role] : access.roles)
    if (Status valid = check_role(name, role); !valid) return valid;
  for (const auto& [name, user] : access.users)
    if (Status valid = check_user(access, name, user); !valid) return valid;
  for (const auto& [id, token] : access.tokens)
    if (Status valid = check_token(access, id, token); !valid) return valid;
  for (const auto& entry : access.revocations)
    if (Status valid = check_key_fingerprint(entry.first); !valid) return valid;
  return {};
}

}  // namespace ouro::cluster
