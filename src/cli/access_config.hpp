// From the settings of `ouro serve` to those of access control.
#pragma once

#include "base/result.hpp"
#include "cli/config.hpp"
#include "security/settings.hpp"

namespace ouro::cli {

/// Reads admin_token_file into Config::admin_token, unless auth is off. Errors name the file and
/// never quote it.
Status load_admin_token(Config& config);

security::AccessSettings access_settings(const Config& config);

}  // namespace ouro::cli
