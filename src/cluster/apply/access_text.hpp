// One-line descriptions of roles and users, for the audit log.
#pragma once

#include "cluster/state/access.hpp"
#include "cluster/state/access_rules.hpp"

#include <string>

namespace ouro::cluster {

/// Never names a prefix, because prefixes are parts of key names.
inline std::string role_text(const std::string& name, const Role& role) {
  std::string text = "role " + name + " grants";
  for (const Grant& grant : role.grants) {
    text.append(&grant == &role.grants.front() ? " " : "; ").append(verbs_text(grant.verbs));
    if (grant.bucket.empty()) continue;
    text.append(grant.prefix.empty() ? " on bucket " : " on a prefix of bucket ");
    text.append(grant.bucket);
  }
  return role.grants.empty() ? text + " nothing" : text;
}

inline std::string user_text(const std::string& name, const User& user) {
  std::string text = "user " + name + (user.roles.empty() ? " has no roles" : " has the roles");
  for (const std::string& role : user.roles) text.append(" ").append(role);
  if (user.rate_limit != 0) text += " and a rate limit of " + std::to_string(user.rate_limit);
  if (user.byte_rate_limit != 0)
    text += " and a limit of " + std::to_string(user.byte_rate_limit) + " bytes per second";
  return text;
}

}  // namespace ouro::cluster
