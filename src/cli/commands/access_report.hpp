// The text in which the commands show roles, users and tokens.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>

namespace ouro::cli {

/// The strings joined by commas; "-" if there are none.
std::string access_list(const Json& strings);
/// VERB,VERB[:BUCKET[/PREFIX]]
std::string grant_text(const Json& grant);

std::string role_table(const Json& roles);
std::string user_table(const Json& users);
std::string token_table(const Json& document);
std::string whoami_text(const Json& document);
std::string access_status_table(const Json& document);

}  // namespace ouro::cli
