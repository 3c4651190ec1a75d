// The names of verbs, the built-in roles, and which users, roles and tokens are valid.
#pragma once

#include "base/result.hpp"
#include "cluster/state/access.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {

inline constexpr Verbs key_verbs{Verb::read,  Verb::write, Verb::remove, Verb::list,
                                 Verb::watch, Verb::lock,  Verb::history};
inline constexpr Verbs cluster_verbs{Verb::monitor, Verb::metrics, Verb::cluster,
                                     Verb::backup,  Verb::auth,    Verb::route};
inline constexpr std::string_view all_buckets = "*";
/// The built-in role that may do everything, and the user of enrolled tokens.
inline constexpr std::string_view admin_name = "admin";
inline constexpr std::size_t token_id_size = 16;
inline constexpr std::size_t token_digest_size = 32;
inline constexpr std::size_t token_salt_size = 32;
inline constexpr std::size_t key_fingerprint_size = 64;

Verbs all_verbs();
std::string_view verb_name(Verb verb);
std::optional<Verb> verb_named(std::string_view name);
std::vector<std::string> verb_names(Verbs verbs);
/// "read, write"
std::string verbs_text(Verbs verbs);

/// admin, monitor and operator.
const std::map<std::string, Role, std::less<>>& builtin_roles();
/// A built-in or stored role; null if there is none.
const Role* find_role(const AccessState& access, std::string_view name);

// Each returns Error invalid_argument that says what is wrong.
/// `kind` is "user" or "role".
Status check_access_name(std::string_view kind, std::string_view name);
Status check_role(std::string_view name, const Role& role);
Status check_user(const AccessState& access, std::string_view name, const User& user);
Status check_token(const AccessState& access, std::string_view id, const AccessToken& token);
Status check_key_fingerprint(std::string_view fingerprint);
/// All of the above, for every entry.
Status check_access(const AccessState& access);

}  // namespace ouro::cluster
