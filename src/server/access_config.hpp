// From the settings of `ouro serve` to those of access control.
#pragma once

#include "base/result.hpp"
#include "security/settings.hpp"
#include "server/config.hpp"

namespace ouro::server {

/// Reads admin_token_file into Config::admin_token, unless auth is off. Errors name the file and
/// never quote it.
Status load_admin_token(Config& config);

security::AccessSettings access_settings(const Config& config);

}  // namespace ouro::server
