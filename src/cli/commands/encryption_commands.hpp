// `ouro encryption`: master keys, the status of encryption at rest, and rewriting outdated files.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

void add_encryption(CLI::App& app, Chosen& chosen);

/// Adds --encryption-key-file and --encryption-key-command to a command that reads a node's files.
void add_master_key_flags(CLI::App& command, std::string& key_file, std::string& key_command);

struct EncryptionFinding {
  std::string what;
  std::string fix;  ///< Empty if nothing is wrong.
};
/// What `ouro doctor` reports about the response of GET /v1/encryption. `plain_reported`: the
/// cluster's advice already names a node that lacks its master key.
std::vector<EncryptionFinding> encryption_findings(const Json& document, bool plain_reported);

}  // namespace ouro::cli
