#include "backup/operations/journals.hpp"

#include "backup/operations/restore_plan.hpp"

#include <fmt/format.h>

namespace ouro::backup {

bool UnfinishedRestore::is_into(std::uint64_t identity) const {
  return journal.starts_with(fmt::format("restores/{:016x}-", identity));
}

std::string UnfinishedRestore::description() const {
  return fmt::format(
      "a restore of backup {} is unfinished (repeat it, or abandon it by deleting {} at the "
      "destination)",
      backup, journal);
}

Result<std::vector<UnfinishedRestore>> unfinished_restores(Repository& repository) {
  const std::size_t name_size = journal_name(0, {}, "", "").size();
  std::vector<std::string> names;
  const Status listed = repository.for_each("restores/", [&](const StoredObject& object) {
    if (object.name.size() == name_size) names.push_back(object.name);
  });
  if (!listed) return listed.error();
  std::vector<UnfinishedRestore> restores;
  for (const std::string& name : names) {
    const Result<std::string> object = repository.get(name);
    if (!object && !is_damage(object.error())) return object.error();
    if (!object) continue;
    const Result<RestoreJournal> journal = open_journal(*object);
    if (journal && sequence_of(journal->backup)) restores.push_back({name, journal->backup});
  }
  return restores;
}

Result<DefaultBackup> default_backup(Repository& repository, const ClusterInfo& cluster) {
  const Result<std::vector<CatalogEntry>> catalog = read_catalog(repository, nullptr);
  if (!catalog) return catalog.error();
  Result<DefaultBackup> latest = latest_backup(*catalog, cluster.id, cluster.founding);
  if (!latest) return latest;
  const Result<std::vector<UnfinishedRestore>> restores = unfinished_restores(repository);
  if (!restores) return is_unusable(restores.error()) ? latest : restores.error();
  for (const UnfinishedRestore& restore : *restores)
    if (restore.is_into(cluster.identity()) && restore.backup != latest->id)
      return Error{ErrorCode::invalid_argument,
                   fmt::format("{}, so the newest backup, {}, may lack keys; nothing was changed. "
                               "Choose one with --backup",
                               restore.description(), latest->id)};
  return latest;
}

void discard_journal(Repository& repository, const std::string& name) {
  if (!repository.remove(name))
    static_cast<void>(repository.put(name, seal_journal({}, repository.environment())));
}

void discard_journals(Repository& repository, std::uint64_t identity, const std::string& backup) {
  const Result<std::vector<UnfinishedRestore>> restores = unfinished_restores(repository);
  if (!restores) return;  // they only keep the backup from being pruned
  for (const UnfinishedRestore& restore : *restores)
    if (restore.is_into(identity) && restore.backup == backup)
      discard_journal(repository, restore.journal);
}

}  // namespace ouro::backup
