// Loads the master keys for encryption at rest from a key file or a key command.
#pragma once

#include "base/keyring.hpp"
#include "base/result.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace ouro::server {

/// At most one of the two may be set.
struct MasterKeySource {
  std::string file = {};
  std::string command = {};

  bool is_set() const { return !file.empty() || !command.empty(); }
  /// This source if it is set, else that of OURO_ENCRYPTION_KEY_FILE and _COMMAND.
  MasterKeySource or_from_environment() const;
};

constexpr std::chrono::seconds key_command_timeout{10};

/// Returns an empty keyring if `source` is not set. Blocks while the command runs. Errors quote
/// neither the keys nor the command's arguments or output.
Result<std::shared_ptr<const Keyring>> load_master_keys(const MasterKeySource& source);

/// The words that name `source` in a suggested command line; none if it is not set.
std::vector<std::string> master_key_flags(const MasterKeySource& source);

/// Keeps this process from writing a core dump, which would contain keys and plaintext.
void disable_core_dumps();

}  // namespace ouro::server
