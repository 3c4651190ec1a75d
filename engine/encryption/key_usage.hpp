// Which master key protects which file of a database. Needs no key, and changes nothing.
#pragma once

#include "base/file_system.hpp"
#include "base/keyring.hpp"
#include "base/result.hpp"
#include "engine/common/file_names.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::engine {

struct StoredFile {
  std::string path;
  FileName name;
  bool archived = false;  ///< In quarantine/ or lost/, where the database never reads it.
  MasterKeyId key = no_master_key;
  std::uint64_t bytes = 0;  ///< On disk.
};

/// The table files, logs and manifests of the database in `directory`, which may be open or absent.
/// `disk` must show the ciphertext. Omits files that are empty or have lost their key.
Result<std::vector<StoredFile>> list_stored_files(FileSystem& disk, const std::string& directory);

/// Error denied if a file that the database may read needs a master key that `keyring` lacks. All
/// other problems are left for the database to report when it is opened.
Status check_master_keys(FileSystem& disk, const std::string& directory, const Keyring& keyring);

}  // namespace ouro::engine
