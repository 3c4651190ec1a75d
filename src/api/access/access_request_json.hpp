// The request bodies of /v1/auth. Each parser checks the form only and reports bad_body (400); the
// metadata log decides whether names, grants and references are valid.
#pragma once

#include "api/admin/property_edit.hpp"
#include "api/http/problem.hpp"
#include "cluster/state/access.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::api {

inline constexpr std::uint64_t role_body_max = std::uint64_t{1} << 20;
inline constexpr std::uint64_t access_import_body_max = std::uint64_t{16} << 20;
inline constexpr std::uint64_t token_ttl_max = std::uint64_t{100} * 365 * 24 * 3600;

/// Both accept what GET returned for `name`.
Checked<cluster::Role> parse_role(std::string_view body, std::string_view name);
Checked<Edited<cluster::User>> parse_user(std::string_view body, std::string_view name,
                                          const cluster::User& present, EditMethod method);

struct TokenRequest {
  std::string user;
  std::uint64_t ttl_seconds = 0;  ///< 0: it does not expire.
  bool aws = false;
};
Checked<TokenRequest> parse_token_request(std::string_view body);

/// {"roles":[...],"users":[...]}. Built-in roles are skipped. Other problem: body_too_large (413).
Checked<cluster::ChangeAccess> parse_access_import(std::string_view body);

}  // namespace ouro::api
