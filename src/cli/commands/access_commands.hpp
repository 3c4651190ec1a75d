// `ouro role`, `ouro user`, `ouro token`, `ouro certificate` and `ouro auth`.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

void add_access(CLI::App& app, Chosen& chosen);
void add_certificate_commands(CLI::App& app, Chosen& chosen);

/// Warns of the nodes that the response to a change of access names as pending.
void warn_of_pending(const Json& response);
/// Sends a change of access, and prints `outcome` if it succeeds. Returns the exit code.
int send_access_change(const Reach& reach, const Request& request, const std::string& outcome);

struct AccessFinding {
  std::string what;
  std::string fix;  ///< Empty: nothing is wrong.
};
/// What `ouro doctor` says about the response to GET /v1/auth/status.
std::vector<AccessFinding> access_findings(const Json& status);

}  // namespace ouro::cli
