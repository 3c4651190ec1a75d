#include "engine/encryption/key_usage.hpp"

#include "engine/encryption/encryption_header.hpp"
#include "engine/encryption/file_cipher.hpp"
#include "engine/maintenance.hpp"
#include "engine/offline/repair.hpp"

#include <optional>
#include <utility>

namespace ouro::engine {
namespace {

Result<std::optional<StoredFile>> describe_stored_file(FileSystem& disk,
                                                       const std::string& directory,
                                                       const std::string& entry) {
  const std::optional<FileName> name = encryptable_file(entry);
  if (!name) return std::optional<StoredFile>();
  std::string path = directory + "/" + entry;
  const auto file = disk.open(path);
  if (!file) return file.error();
  const auto header = read_encryption_header(**file, path);
  if (!header) return header.error();
  if ((*file)->size() == 0 || header->state == HeaderState::keyless)
    return std::optional<StoredFile>();
  return std::optional(
      StoredFile{std::move(path), *name, false, header->keys.master_key, (*file)->size()});
}

Status add_stored_files(FileSystem& disk, const std::string& directory, bool archived,
                        std::vector<StoredFile>& files) {
  if (!disk.exists(directory)) return {};
  const auto entries = disk.list(directory);
  if (!entries) return entries.error();
  for (const std::string& entry : *entries) {
    auto file = describe_stored_file(disk, directory, entry);
    // An open database removes files at any time.
    if (!file && file.error().code != ErrorCode::not_found) return file.error();
    if (!file || !*file) continue;
    (*file)->archived = archived;
    files.push_back(std::move(**file));
  }
  return {};
}

}  // namespace

Result<std::vector<StoredFile>> list_stored_files(FileSystem& disk, const std::string& directory) {
  std::vector<StoredFile> files;
  Status listed = add_stored_files(disk, directory, false, files);
  if (listed) listed = add_stored_files(disk, directory + "/" + quarantine_directory, true, files);
  if (listed) listed = add_stored_files(disk, directory + "/" + lost_directory, true, files);
  if (!listed) return listed.error();
  return files;
}

Status check_master_keys(FileSystem& disk, const std::string& directory, const Keyring& keyring) {
  const auto entries = disk.list(directory);
  if (!entries) return {};
  for (const std::string& entry : *entries) {
    const auto file = describe_stored_file(disk, directory, entry);
    if (file && *file && (*file)->key != no_master_key && keyring.find((*file)->key) == nullptr)
      return missing_key_error((*file)->path, (*file)->key, keyring);
  }
  return {};
}

}  // namespace ouro::engine
