// The settings that map client certificates and JWTs to users, and loaders of the issuers' keys.
#pragma once

#include "base/result.hpp"
#include "security/identity_settings.hpp"
#include "server/config.hpp"
#include "server/settings.hpp"

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace ouro::server {

/// Part of settings().
std::span<const Setting> identity_table();

/// Those of identity_table() that a table [issuers.NAME] can have. They act on Config::jwt.
std::span<const Setting> issuer_settings();

struct IssuerValue {
  std::string name;   ///< Such as "issuers.people.jwt_audience".
  std::string table;  ///< Such as "issuers.people".
  const Setting* setting = nullptr;
  std::string text;
};
/// The values in all tables [issuers.NAME] that differ from the defaults.
std::vector<IssuerValue> issuer_values(const Config& config);

/// Reads no file. Error invalid_argument if a setting is malformed, missing or would have no
/// effect.
Result<std::shared_ptr<const security::IdentitySettings>> identity_settings(const Config& config);

}  // namespace ouro::server
