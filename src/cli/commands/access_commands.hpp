// `ouro role`, `ouro user`, `ouro token` and `ouro auth`.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

void add_access(CLI::App& app, Chosen& chosen);

struct AccessFinding {
  std::string what;
  std::string fix;  ///< Empty: nothing is wrong.
};
/// What `ouro doctor` says about the response to GET /v1/auth/status.
std::vector<AccessFinding> access_findings(const Json& status);

}  // namespace ouro::cli
