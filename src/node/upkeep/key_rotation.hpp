// The blocking steps of master key rotation, on the files of a node's data directory.
#pragma once

#include "api/monitoring/documents/encryption_json.hpp"
#include "base/keyring.hpp"
#include "engine/db.hpp"
#include "engine/encryption/encrypted_file_system.hpp"
#include "engine/encryption/key_usage.hpp"

#include <memory>
#include <string>
#include <vector>

namespace ouro::node {

/// Error denied if any database in `directory` needs a master key that `keyring` lacks.
Status check_node_keys(FileSystem& disk, const std::string& directory, const Keyring& keyring);

struct NodeFile {
  std::string database;  ///< "meta", "data" or "strong".
  engine::StoredFile file;
};
/// The files of all databases in `directory`. `disk` must show the ciphertext.
Result<std::vector<NodeFile>> list_node_files(FileSystem& disk, const std::string& directory);

/// One entry for each key of `keyring` in its order, then for each missing key, then for "plain".
std::vector<api::KeyUsage> summarize_key_usage(const std::vector<NodeFile>& files,
                                               const Keyring& keyring);

/// Makes `next` the keyring of `files`. Error denied, with nothing changed, if it drops a key that
/// is active or that a file in `directory` still needs.
Status replace_keyring(engine::EncryptedFileSystem& files, const std::string& directory,
                       std::shared_ptr<const Keyring> next);

/// Has `file`, which belongs to `db`, replaced by one under the active key. A table file that is
/// corrupt or no longer live is left as it is.
Status rewrite_stored_file(engine::EncryptedFileSystem& files, engine::Db& db,
                           const engine::StoredFile& file);

/// Makes the removal of replaced files durable, so that no crash brings back one that needs a
/// retired key.
Status sync_node_directories(FileSystem& disk, const std::string& directory);

}  // namespace ouro::node
