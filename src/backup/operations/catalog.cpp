#include "backup/operations/catalog.hpp"

#include "backup/store/directory_store.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

namespace ouro::backup {

Result<std::vector<CatalogEntry>> read_catalog(Repository& repository,
                                               const std::vector<Digest>* present) {
  const Result<std::vector<std::string>> ids = repository.backup_ids();
  if (!ids) return ids.error();
  std::vector<CatalogEntry> catalog;
  for (const std::string& id : *ids) {
    if (repository.environment().interrupted()) return interruption();
    Result<ManifestIndex> index = repository.read_index(manifest_name(id));
    if (!index && !is_damage(index.error()) && index.error().code != ErrorCode::unsupported)
      return index.error();
    CatalogEntry& entry = catalog.emplace_back();
    entry.summary = index ? std::move(index->summary) : Summary{id};
    if (!index) entry.damage = index.error().message;
    if (!index || present == nullptr) continue;
    for (const Digest& chunk : index->chunks)
      entry.missing_chunks += std::ranges::binary_search(*present, chunk) ? 0 : 1;
  }
  return catalog;
}

Result<ChunkInventory> list_chunks(Repository& repository) {
  ChunkInventory inventory;
  const Status listed = repository.for_each("chunks/", [&inventory](const StoredObject& object) {
    const std::size_t marker = object.name.find(partial_marker);
    const std::optional<Digest> id = chunk_in_name(std::string_view(object.name).substr(0, marker));
    if (id && marker == std::string::npos) inventory.chunks.push_back(*id);
    if (id && marker != std::string::npos) inventory.partials.push_back(object.name);
  });
  if (!listed) return listed.error();
  std::ranges::sort(inventory.chunks);
  return inventory;
}

Result<std::vector<CatalogEntry>> list_backups(Repository& repository) {
  const Result<ChunkInventory> inventory = list_chunks(repository);
  if (!inventory) return inventory.error();
  return read_catalog(repository, &inventory->chunks);
}

Result<std::string> find_backup(const std::vector<std::string>& ids, const std::string& wanted) {
  std::uint64_t sequence = 0;
  const char* const end = wanted.data() + wanted.size();
  const bool is_number = std::from_chars(wanted.data(), end, sequence).ptr == end;
  std::vector<std::string> found;
  for (const std::string& id : ids)
    if (id == wanted || (is_number && sequence_of(id) == sequence)) found.push_back(id);
  if (found.size() == 1) return found.front();
  if (found.empty())
    return Error{ErrorCode::not_found, "there is no backup " + wanted + " at the destination"};
  return Error{ErrorCode::invalid_argument,
               "several backups have the number " + wanted + "; pass the whole id"};
}

Result<std::string> latest_backup(const std::vector<CatalogEntry>& catalog, std::uint64_t cluster) {
  if (catalog.empty()) return Error{ErrorCode::not_found, "there is no backup at the destination"};
  const auto is_own = [cluster](const CatalogEntry& entry) {
    return entry.summary.cluster == cluster;
  };
  const bool has_own = std::ranges::any_of(catalog, is_own);
  auto newest = catalog.rbegin();
  while (has_own && newest->damage.empty() && !is_own(*newest)) ++newest;
  if (!newest->damage.empty())
    return Error{ErrorCode::corruption, newest->damage + "; choose another backup with --backup"};
  const auto is_other = [&newest](const CatalogEntry& entry) {
    return entry.damage.empty() && entry.summary.cluster != newest->summary.cluster;
  };
  if (!has_own && std::ranges::any_of(catalog, is_other))
    return Error{ErrorCode::invalid_argument,
                 "the destination has backups of several clusters; choose one with --backup"};
  return newest->summary.id;
}

std::vector<std::string> expired_backups(const std::vector<CatalogEntry>& catalog,
                                         std::size_t keep) {
  std::map<std::uint64_t, std::size_t> kept;  // complete backups by cluster
  std::vector<std::string> expired;
  for (auto entry = catalog.rbegin(); entry != catalog.rend(); ++entry) {
    if (!entry->damage.empty()) continue;  // its cluster is unknown
    std::size_t& count = kept[entry->summary.cluster];
    if (count >= keep) expired.push_back(entry->summary.id);
    count += entry->complete() ? 1 : 0;
  }
  std::ranges::reverse(expired);
  return expired;
}

}  // namespace ouro::backup
