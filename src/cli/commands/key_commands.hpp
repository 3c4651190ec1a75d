// `ouro get`, `ouro put` and `ouro del`.
#pragma once

#include "cli/command_line.hpp"
#include "client/client.hpp"

#include <string>

namespace ouro::cli {

/// Does it and returns the exit code. The value's bytes go to standard output, all else to standard
/// error.
int run_key_command(const KeyCommand& command);

/// What an answer means to a script: see exit_code.hpp. `writes`: the command was put or del.
int exit_code_of(const Result<client::Answer>& answer, bool writes);

/// What to do about a 401, 403 or 429, or a rejected certificate. Empty for other outcomes.
std::string access_hint(const Result<client::Answer>& answer);

}  // namespace ouro::cli
