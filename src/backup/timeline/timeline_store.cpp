#include "backup/timeline/timeline_store.hpp"

#include "backup/log/log_catalog.hpp"
#include "backup/operations/cluster_time.hpp"
#include "backup/operations/source_gaps.hpp"
#include "backup/timeline/key_counts.hpp"

#include <algorithm>
#include <utility>

namespace ouro::backup {
namespace {

constexpr std::string_view lineage_folder = "lineage/";

/// A timeline to which no backup has been added yet.
Result<Timeline> read_log_heads(Repository& repository, std::vector<CatalogEntry> catalog,
                                const Result<LogInventory>& logs) {
  if (!logs) return logs.error();
  Timeline timeline{std::move(catalog), repository.now() + clock_difference_max};
  for (const auto& [founding, sequences] : *logs) {
    ClusterLog& log = timeline.logs[founding] = {sequences};
    Result<LogObject> head = read_log_head(repository, founding, sequences);
    if (head) {
      log.set_head(*std::move(head));
      continue;
    }
    if (!is_unusable(head.error())) return head.error();
    log.unreadable = head.error();
    const std::string name = log_object_name(founding, 0);
    const Status listed = repository.for_each(
        name.substr(0, name.rfind('/') + 1),
        [&log](const StoredObject& object) { log.written.push_back(object.modified); });
    if (!listed) return listed.error();
    std::ranges::sort(log.written);
  }
  return timeline;
}

/// A record of lineage that cannot be read only makes a restore ask.
Status read_lives(Repository& repository, Timeline& timeline) {
  for (std::size_t i = 0; i < timeline.catalog.size(); ++i) {
    if (repository.environment().interrupted()) return interruption();
    const Result<Manifest> backup = repository.read_manifest(manifest_name(timeline.summary(i).id));
    if (!backup && !is_unusable(backup.error())) return backup.error();
    if (!backup) timeline.unreadable.emplace(i, backup.error());
    timeline.add_backup(i, backup ? &*backup : nullptr);
  }
  timeline.order_lives();
  const Result<std::vector<std::string>> names = lineage_before(repository, "");
  if (!names) return is_unusable(names.error()) ? Status() : names.error();
  for (const std::string& name : *names) {
    if (repository.environment().interrupted()) return interruption();
    const Result<Manifest> record = repository.read_manifest(name);
    if (!record && !is_unusable(record.error())) return record.error();
    if (record) timeline.add_lineage(*record);
  }
  return {};
}

/// `record` has only its buckets.
void put_lineage(Repository& repository, const ClusterInfo& target, const Summary& source,
                 Manifest record) {
  Environment& environment = repository.environment();
  const Result<std::vector<std::string>> ids = repository.backup_ids();
  const std::string& newest = ids && !ids->empty() ? ids->back() : source.id;
  record.summary = {.id = make_backup_id(sequence_of(newest).value_or(0), target.time,
                                         static_cast<std::uint32_t>(environment.next())),
                    .cluster = target.id,
                    .started = target.time,
                    .finished = source.started,
                    .founding = target.founding,
                    .origin = BackupOrigin::restore};
  count_totals(record);
  const Status saved = repository.put(std::string(lineage_folder) + record.summary.id,
                                      seal_manifest(record, repository.active_key(), environment));
  if (!saved)
    environment.notify("warning: cannot record this restore, so the next may need --backup: " +
                       saved.error().message);
}

}  // namespace

Result<Timeline> read_intervals(Repository& repository, std::vector<CatalogEntry> catalog) {
  Result<Timeline> timeline =
      read_log_heads(repository, std::move(catalog), repository.list_logs());
  for (std::size_t i = 0; timeline && i < timeline->catalog.size(); ++i)
    timeline->add_backup(i, nullptr);
  return timeline;
}

Result<SourceChoice> find_source(Repository& repository, const ClusterInfo& target,
                                 const RestoreOptions& options, const RestoreJournal& resumed) {
  Result<std::vector<CatalogEntry>> catalog = read_catalog(repository, nullptr);
  if (!catalog) return catalog.error();
  warn_of_missing_backups(repository.environment(), *catalog, target, options);
  Result<LogInventory> logs = repository.list_logs();
  if (resumed.log_sequence != 0) {
    const Result<ManifestIndex> base = repository.read_index(manifest_name(resumed.backup));
    if (!base) return base.error();
    logs = LogInventory{{base->summary.founding, {resumed.log_sequence}}};
    std::erase_if(*catalog, [&](const CatalogEntry& entry) {
      return !same_history(entry.summary, base->summary) ||
             entry.summary.log_sequence > resumed.log_sequence;
    });
  }
  Result<Timeline> timeline = read_log_heads(repository, *std::move(catalog), logs);
  if (!timeline) return timeline.error();
  timeline->latest_date =
      resumed.log_sequence != 0 ? resumed.saved : std::max(timeline->latest_date, target.time);
  if (const Status read = read_lives(repository, *timeline); !read) return read.error();
  if (const Status counted = count_hidden_keys(repository, *timeline, target, options); !counted)
    return counted.error();
  std::vector<std::string> notices;
  Result<SourceChoice> choice =
      choose_source(*timeline, {target.id, target.founding}, options, notices);
  for (const std::string& notice : notices) repository.environment().notify(notice);
  return choice;
}

void record_restore_start(Repository& repository, const ClusterInfo& target, const Manifest& source,
                          const std::vector<BucketState>& targets) {
  Manifest record;
  for (const BucketState& each : targets)
    record.buckets.push_back(
        {{.name = each.info.name, .generation = each.info.generation + (each.empty ? 0 : 1)}});
  put_lineage(repository, target, source.summary, std::move(record));
}

void record_lineage(Repository& repository, const ClusterInfo& target, const Manifest& source,
                    const std::vector<BucketState>& targets) {
  Manifest record;
  for (std::size_t i = 0; i < targets.size(); ++i)
    record.buckets.push_back(
        {.info = {.name = targets[i].info.name, .generation = targets[i].info.generation},
         .parent = {source.summary.identity(), source.buckets[i].info.generation}});
  put_lineage(repository, target, source.summary, std::move(record));
}

Result<std::vector<std::string>> lineage_before(Repository& repository, const std::string& id) {
  std::vector<std::string> names;
  const Status listed =
      repository.for_each(std::string(lineage_folder), [&](const StoredObject& object) {
        const auto sequence =
            sequence_of(std::string_view(object.name).substr(lineage_folder.size()));
        if (sequence && (id.empty() || sequence < sequence_of(id))) names.push_back(object.name);
      });
  if (!listed) return listed.error();
  return names;
}

}  // namespace ouro::backup
