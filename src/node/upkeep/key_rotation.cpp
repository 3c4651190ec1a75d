#include "node/upkeep/key_rotation.hpp"

#include "engine/maintenance.hpp"
#include "node/directory_layout.hpp"

#include <algorithm>
#include <utility>

namespace ouro::node {
namespace {

Error key_in_use(MasterKeyId id, const std::string& use) {
  return {ErrorCode::denied,
          "master key " + key_id_text(id) + " is missing from the new keys, but " + use +
              "; keep it below the new key until `ouro encryption rewrite` has finished"};
}

}  // namespace

Status check_node_keys(FileSystem& disk, const std::string& directory, const Keyring& keyring) {
  for (const char* const database : database_names)
    if (Status checked = engine::check_master_keys(disk, directory + "/" + database, keyring);
        !checked)
      return checked;
  return {};
}

Result<std::vector<NodeFile>> list_node_files(FileSystem& disk, const std::string& directory) {
  std::vector<NodeFile> all;
  for (const char* const database : database_names) {
    auto files = engine::list_stored_files(disk, directory + "/" + database);
    if (!files) return files.error();
    for (engine::StoredFile& file : *files) all.push_back({database, std::move(file)});
  }
  return all;
}

std::vector<api::KeyUsage> summarize_key_usage(const std::vector<NodeFile>& files,
                                               const Keyring& keyring) {
  std::vector<MasterKeyId> ids;
  ids.reserve(keyring.keys().size() + 1);
  for (const MasterKey& key : keyring.keys()) ids.push_back(key.id);
  for (const NodeFile& each : files)
    if (each.file.key != no_master_key && std::ranges::find(ids, each.file.key) == ids.end())
      ids.push_back(each.file.key);
  ids.push_back(no_master_key);
  std::vector<api::KeyUsage> usage;
  usage.reserve(ids.size());
  for (const MasterKeyId id : ids)
    usage.push_back({key_id_text(id), id == keyring.active_id(),
                     id == no_master_key || keyring.find(id) != nullptr});
  for (const NodeFile& each : files) {
    api::KeyUsage& key = *(usage.begin() + (std::ranges::find(ids, each.file.key) - ids.begin()));
    ++key.files;
    key.bytes += each.file.bytes;
  }
  return usage;
}

Status replace_keyring(engine::EncryptedFileSystem& files, const std::string& directory,
                       std::shared_ptr<const Keyring> next) {
  const std::shared_ptr<const Keyring> current = files.keyring();
  const auto is_dropped = [&](MasterKeyId id) {
    return current->find(id) != nullptr && next->find(id) == nullptr;
  };
  if (is_dropped(current->active_id()))
    return key_in_use(current->active_id(), "it is the active key");
  if (std::ranges::any_of(current->keys(), is_dropped, &MasterKey::id)) {
    const auto stored = list_node_files(files.disk(), directory);
    if (!stored) return stored.error();
    for (const NodeFile& each : *stored)
      if (is_dropped(each.file.key)) return key_in_use(each.file.key, each.file.path + " needs it");
    if (Status synced = sync_node_directories(files.disk(), directory); !synced) return synced;
  }
  files.set_keyring(std::move(next));
  return {};
}

Status rewrite_stored_file(engine::EncryptedFileSystem& files, engine::Db& db,
                           const engine::StoredFile& file) {
  if (!files.exists(file.path)) return {};
  // The names in lost/ identify a repair, so the temporary file must not be among them.
  if (file.archived)
    return files.reencrypt(file.path, directory_of(directory_of(file.path)) + "/reencrypt.tmp");
  if (!engine::is_immutable(file.name.kind)) return engine::maintenance(db).renew_logs();
  const auto rewritten = engine::maintenance(db).reclaim(file.name.number, {});
  return rewritten ? Status() : Status(rewritten.error());
}

Status sync_node_directories(FileSystem& disk, const std::string& directory) {
  for (const char* const database : database_names) {
    const std::string path = directory + "/" + database;
    if (!disk.exists(path)) continue;
    if (Status synced = disk.sync_directory(path); !synced) return synced;
  }
  return {};
}

}  // namespace ouro::node
