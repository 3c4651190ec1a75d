// The settings that map client certificates and JWTs to users, and the loader of the issuer's keys.
#pragma once

#include "base/result.hpp"
#include "security/identity_settings.hpp"
#include "server/config.hpp"
#include "server/settings.hpp"

#include <memory>
#include <span>

namespace ouro::server {

/// Part of settings().
std::span<const Setting> identity_table();

/// Reads no file. Error invalid_argument if a setting is malformed, missing or would have no
/// effect.
Result<std::shared_ptr<const security::IdentitySettings>> identity_settings(const Config& config);

}  // namespace ouro::server
