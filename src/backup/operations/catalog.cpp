#include "backup/operations/catalog.hpp"

#include "backup/store/directory_store.hpp"
#include "base/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

namespace ouro::backup {
namespace {

/// The readable backups that are closest to a cluster, oldest first. One without a founding id may
/// be of any cluster with its cluster id.
std::vector<const Summary*> default_candidates(const std::vector<CatalogEntry>& catalog,
                                               std::uint64_t cluster, std::uint64_t founding) {
  std::vector<const Summary*> all, same_id, own;
  bool has_own = false;
  for (const CatalogEntry& entry : catalog) {
    if (!entry.damage.empty()) continue;
    const Summary& backup = entry.summary;
    all.push_back(&backup);
    if (backup.cluster != cluster) continue;
    same_id.push_back(&backup);
    if (backup.founding == founding || backup.founding == 0) own.push_back(&backup);
    has_own = has_own || (founding != 0 && backup.founding == founding);
  }
  if (has_own) return own;
  return same_id.empty() ? all : same_id;
}

/// The backup just before the first one of the history of `backup`, unless its own history
/// continued afterwards. Null if there is none.
const Summary* predecessor_of(const std::vector<CatalogEntry>& catalog, const Summary& backup) {
  const Summary* before = nullptr;
  bool begun = false;
  for (const CatalogEntry& entry : catalog) {
    begun = begun || same_history(entry.summary, backup);
    if (!begun && entry.damage.empty()) before = &entry.summary;
    if (begun && before != nullptr && same_history(entry.summary, *before)) return nullptr;
  }
  return before;
}

}  // namespace

Result<std::vector<std::string>> existing_backups(Repository& repository) {
  Result<std::vector<std::string>> ids = repository.backup_ids();
  if (!ids || !ids->empty()) return ids;
  return Error{ErrorCode::not_found, "there is no backup at the destination"};
}

Result<std::vector<CatalogEntry>> read_catalog(Repository& repository,
                                               const std::vector<Sha256Digest>* present) {
  const Result<std::vector<std::string>> ids = repository.backup_ids();
  if (!ids) return ids.error();
  std::vector<CatalogEntry> catalog;
  std::size_t withheld = 0;
  for (const std::string& id : *ids) {
    if (repository.environment().interrupted()) return interruption();
    Result<ManifestIndex> index = repository.read_index(manifest_name(id));
    if (!index && !is_damage(index.error()) && index.error().code != ErrorCode::unsupported)
      if (!is_unusable(index.error()) || ++withheld == ids->size()) return index.error();
    CatalogEntry& entry = catalog.emplace_back();
    entry.summary = index ? std::move(index->summary) : Summary{id};
    if (!index) entry.damage = index.error().message;
    if (!index || present == nullptr) continue;
    for (const Sha256Digest& chunk : index->chunks)
      entry.missing_chunks += std::ranges::binary_search(*present, chunk) ? 0 : 1;
  }
  return catalog;
}

Result<ChunkInventory> list_chunks(Repository& repository) {
  ChunkInventory inventory;
  const Status listed = repository.for_each("chunks/", [&inventory](const StoredObject& object) {
    const std::size_t marker = object.name.find(partial_marker);
    const std::optional<Sha256Digest> id =
        chunk_in_name(std::string_view(object.name).substr(0, marker));
    if (id && marker == std::string::npos) inventory.chunks.push_back(*id);
    if (id && marker != std::string::npos) inventory.partials.push_back(object.name);
  });
  if (!listed) return listed.error();
  std::ranges::sort(inventory.chunks);
  return inventory;
}

Status check_new_manifest(Repository& repository, const std::string& object) {
  const Envelope envelope = *check_object(object, ObjectKind::manifest);
  const Result<Manifest> readable = open_manifest(envelope, repository.active_key());
  if (!readable)
    return Error{ErrorCode::unsupported,
                 "the backup exceeds the limits of a manifest: " + readable.error().message};
  const Result<ManifestIndex> index = read_index(envelope);
  if (!index) return index.error();
  if (Status locked = repository.lock().confirm(); !locked) return locked;
  const Result<ChunkInventory> present = list_chunks(repository);
  if (!present) return present.error();
  for (const Sha256Digest& id : index->chunks)
    if (!std::ranges::binary_search(present->chunks, id))
      return Error{ErrorCode::io, chunk_name(id) +
                                      " has disappeared, as when a share is unmounted during the "
                                      "backup; run the command again"};
  return {};
}

Result<std::vector<CatalogEntry>> list_backups(Repository& repository) {
  const Result<ChunkInventory> inventory = list_chunks(repository);
  if (!inventory) return inventory.error();
  return read_catalog(repository, &inventory->chunks);
}

std::string some_names(const std::vector<std::string>& names, std::size_t most) {
  if (names.size() <= most) return fmt::format("{}", fmt::join(names, ", "));
  return fmt::format("{} and {} more", fmt::join(std::span(names).first(most), ", "),
                     names.size() - most);
}

Result<std::string> find_backup(const std::vector<std::string>& ids, const std::string& wanted) {
  const std::optional<std::uint64_t> sequence = parse_integer<std::uint64_t>(wanted);
  std::vector<std::string> found;
  for (const std::string& id : ids)
    if (id == wanted || (sequence && sequence_of(id) == sequence)) found.push_back(id);
  if (found.size() == 1) return found.front();
  if (found.empty())
    return Error{ErrorCode::not_found, "there is no backup " + wanted + " at the destination"};
  return Error{ErrorCode::invalid_argument,
               "several backups have the number " + wanted + "; pass the whole id"};
}

Result<DefaultBackup> latest_backup(const std::vector<CatalogEntry>& catalog, std::uint64_t cluster,
                                    std::uint64_t founding) {
  if (catalog.empty()) return Error{ErrorCode::not_found, "there is no backup at the destination"};
  const std::vector<const Summary*> candidates = default_candidates(catalog, cluster, founding);
  auto newest = catalog.rbegin();
  while (newest->damage.empty() && &newest->summary != candidates.back()) ++newest;
  if (!newest->damage.empty())
    return Error{ErrorCode::corruption, newest->damage + "; choose another backup with --backup"};
  const Summary& chosen = newest->summary;
  std::set<std::uint64_t> clusters, foundings;
  for (const Summary* const candidate : candidates) {
    clusters.insert(candidate->cluster);
    if (candidate->founding != 0) foundings.insert(candidate->founding);
  }
  if (clusters.size() > 1 || foundings.size() > 1)
    return Error{ErrorCode::invalid_argument,
                 "the destination has backups of several clusters; choose one with --backup"};
  for (auto other = catalog.rbegin(); chosen.keys == 0 && other != catalog.rend(); ++other)
    if (other->summary.keys > 0)
      return Error{ErrorCode::invalid_argument,
                   fmt::format("the newest backup, {}, has no keys, but {} has {}; choose one with "
                               "--backup",
                               chosen.id, other->summary.id, other->summary.keys)};
  for (auto other = candidates.rbegin();
       !chosen.missed_regions.empty() && other != candidates.rend(); ++other)
    if ((*other)->missed_regions.empty())
      return DefaultBackup{
          chosen.id, fmt::format("backup {} lacks region {}, but {} has all regions", chosen.id,
                                 fmt::join(chosen.missed_regions, ", "), (*other)->id)};
  const Summary* const before = predecessor_of(catalog, chosen);
  if (before == nullptr || before->keys / 2 <= chosen.keys) return DefaultBackup{chosen.id};
  return DefaultBackup{chosen.id,
                       fmt::format("backup {} has {} keys, but {} of an earlier cluster has {}",
                                   chosen.id, chosen.keys, before->id, before->keys)};
}

std::vector<ClusterIdentity> clusters_in(const std::vector<CatalogEntry>& catalog) {
  std::vector<ClusterIdentity> clusters;
  for (const CatalogEntry& entry : catalog) {
    if (!entry.damage.empty()) continue;
    const Summary& backup = entry.summary;
    const auto known = std::ranges::find_if(clusters, [&backup](const ClusterIdentity& cluster) {
      return cluster.owns(backup) || (cluster.id == backup.cluster && cluster.founding == 0);
    });
    if (known == clusters.end())
      clusters.push_back({backup.cluster, backup.founding});
    else if (known->founding == 0)
      known->founding = backup.founding;
  }
  return clusters;
}

Result<ClusterIdentity> find_cluster(const std::vector<CatalogEntry>& catalog, std::uint64_t id) {
  std::vector<ClusterIdentity> found;
  for (const ClusterIdentity& cluster : clusters_in(catalog)) {
    if (cluster.founding != 0 && cluster.founding == id) return cluster;
    if (cluster.id == id) found.push_back(cluster);
  }
  if (found.size() == 1) return found.front();
  if (found.empty())
    return Error{ErrorCode::not_found,
                 fmt::format("there is no backup of cluster {:016x} at the destination", id)};
  return Error{ErrorCode::invalid_argument,
               fmt::format("several clusters have the id {:016x}; pass a founding id", id)};
}

std::vector<std::string> expired_backups(const std::vector<CatalogEntry>& catalog,
                                         Retention retention) {
  struct Newer {  // complete backups
    std::size_t count = 0;
    WallTime newest = 0;
    std::map<std::set<std::string>, std::size_t> partial;  // by missed regions; not in `count`
  };
  // By cluster id and founding id. Founding id 0 counts all with the cluster id.
  std::map<std::pair<std::uint64_t, std::uint64_t>, Newer> histories;
  std::map<std::uint64_t, bool> found_keys;  // by cluster id, in backups without a founding id
  std::vector<std::string> expired;
  for (auto entry = catalog.rbegin(); entry != catalog.rend(); ++entry) {
    if (!entry->damage.empty()) continue;  // its cluster is unknown
    const Summary& backup = entry->summary;
    const Newer& newer = histories[{backup.cluster, backup.founding}];
    const bool recent = retention.within != 0 && backup.started + retention.within >= newer.newest;
    bool last = false;
    if (backup.founding == 0 && entry->complete()) {
      const auto [found, is_newest] = found_keys.try_emplace(backup.cluster, false);
      last = is_newest || (backup.keys > 0 && !found->second);
      found->second = found->second || backup.keys > 0;
    }
    const bool partial = !backup.missed_regions.empty();
    const std::set<std::string> missed(backup.missed_regions.begin(), backup.missed_regions.end());
    std::size_t replacements = newer.count;
    for (const auto& [regions, count] : newer.partial)
      if (std::ranges::includes(missed, regions)) replacements += count;
    if (replacements >= std::max<std::size_t>(retention.count, 1) && !recent && !last)
      expired.push_back(backup.id);
    if (!entry->complete()) continue;
    for (const std::uint64_t founding : std::set<std::uint64_t>{0, backup.founding}) {
      Newer& counted = histories[{backup.cluster, founding}];
      ++(partial ? counted.partial[missed] : counted.count);
      if (!partial && counted.newest == 0 && backup.started <= retention.latest_date)
        counted.newest = backup.started;
    }
  }
  std::ranges::reverse(expired);
  return expired;
}

}  // namespace ouro::backup
