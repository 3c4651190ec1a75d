// Db::open(): checks the options and the directory, and hands both to DbImpl.
#include "engine/db.hpp"

#include "base/coding.hpp"
#include "base/directory_pin.hpp"
#include "base/hash.hpp"
#include "engine/common/file_names.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/wal/wal_batch.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace ouro::engine {
namespace {

constexpr std::size_t tables_max = 16;
constexpr std::size_t memtable_bytes_min = 4096;
constexpr std::size_t table_name_max = 32;

Error refusal(std::string message) { return {ErrorCode::invalid_argument, std::move(message)}; }

Status check_options(const Options& options) {
  if (options.directory.empty()) return refusal("engine options: no directory");
  if (options.tables.empty() || options.tables.size() > tables_max)
    return refusal("engine options: " + std::to_string(options.tables.size()) +
                   " tables; the allowed range is 1 to " + std::to_string(tables_max));
  std::set<std::string> names;
  for (const TableSpec& table : options.tables) {
    if (table.name.empty() || table.name.size() > table_name_max)
      return refusal("engine options: the table name \"" + table.name +
                     "\" must have 1 to 32 bytes");
    if (!names.insert(table.name).second)
      return refusal("engine options: two tables are called \"" + table.name + "\"");
  }
  if (options.memtable_bytes == 0 || options.memtables_max == 0 || options.block_bytes == 0 ||
      options.wal_segment_bytes == 0 || options.commit_group_bytes == 0 ||
      options.table_file_bytes == 0 || options.level0_runs_max == 0 || options.level_ratio == 0 ||
      options.merge_width < 2)
    return refusal("engine options: sizes and limits must be above zero, merge_width above one");
  if (options.commit_group_bytes > batch_size_max)
    return refusal("engine options: commit_group_bytes may be at most " +
                   std::to_string(batch_size_max));
  if (options.level0_runs_stop <= options.level0_runs_max)
    return refusal("engine options: level0_runs_stop must be above level0_runs_max");
  return {};
}

// Creates the directory so that its name and those of its new parents survive a crash.
Status create_durably(FileSystem& files, const std::string& directory) {
  std::vector<std::string> missing;
  std::string path = directory;
  while (!files.exists(path) && path != "." && path != "/") {
    missing.push_back(path);
    path = directory_of(path);
  }
  if (Status created = files.create_directory(directory); !created) return created;
  for (const std::string& name : missing)
    if (Status synced = files.sync_directory(directory_of(name)); !synced) return synced;
  return {};
}

// Brings the options into the order of the tables on disk; new tables come behind.
Result<OpenedTables> match_tables(const Options& options, const std::vector<TableSpec>& on_disk) {
  OpenedTables opened;
  opened.options = options;
  opened.options.memtable_bytes =
      std::min(options.memtable_bytes, std::max(options.memory_bytes / 8, memtable_bytes_min));
  opened.options.tables = on_disk;
  opened.disk_ids.resize(options.tables.size());
  std::size_t matched = 0;
  for (std::size_t i = 0; i < options.tables.size(); ++i) {
    const TableSpec& wanted = options.tables[i];
    const auto found = std::find_if(on_disk.begin(), on_disk.end(), [&](const TableSpec& table) {
      return table.name == wanted.name;
    });
    if (found == on_disk.end()) {
      opened.disk_ids[i] = static_cast<TableId>(opened.options.tables.size());
      opened.options.tables.push_back(wanted);
      continue;
    }
    if (found->token_order != wanted.token_order)
      return refusal("the table \"" + wanted.name + "\" in " + options.directory +
                     " was created with another token_order");
    opened.disk_ids[i] = static_cast<TableId>(found - on_disk.begin());
    opened.options.tables[opened.disk_ids[i]] = wanted;  // with its hooks
    ++matched;
  }
  if (matched == on_disk.size()) return opened;
  std::string missing;
  for (const TableSpec& table : on_disk)
    if (std::none_of(options.tables.begin(), options.tables.end(),
                     [&](const TableSpec& wanted) { return wanted.name == table.name; }))
      missing += " \"" + table.name + "\"";
  return refusal(options.directory + " has tables that are missing from the options:" + missing);
}

// Without CURRENT only the remains of an unfinished creation may be there: they hold no data.
Status check_is_new(FileSystem& files, const std::string& directory,
                    const std::vector<std::string>& present) {
  for (const std::string& name : present) {
    const auto file = parse_file_name(name);
    if (!file) continue;
    bool holds_data = is_immutable(file->kind);
    if (file->kind == FileKind::log) {
      const auto size = files.file_size(directory + "/" + name);
      if (!size) return size.error();
      holds_data = *size > log_header_size;
    }
    if (holds_data)
      return Error{ErrorCode::corruption, current_path(directory) + ": missing, although " + name +
                                              " exists; restore it or empty the directory"};
  }
  return {};
}

DbIdentity new_identity(const Options& options) {
  std::string bytes;
  put_fixed(bytes, hash64(options.directory, options.identity));
  put_fixed(bytes, options.identity);
  DbIdentity identity{};
  bytes.copy(identity.data(), identity.size());
  return identity;
}

}  // namespace

Result<std::unique_ptr<Db>> Db::open(Options options, FileSystem& files, Lanes lanes) {
  if (Status valid = check_options(options); !valid) return valid.error();
  if (lanes.compaction.empty()) return refusal("engine: no worker queue for compaction");
  const std::string& directory = options.directory;
  if (Status created = create_durably(files, directory); !created) return created.error();
  auto pin = files.pin_directory(directory);
  if (!pin) return pin.error();
  if (Status safe = files.check_private(directory); !safe) return safe.error();
  auto lock = files.lock(lock_path(directory));
  if (!lock) return lock.error();
  const auto present = files.list(directory);
  if (!present) return present.error();
  auto loaded = load_manifest(files, directory);
  if (!loaded) return loaded.error();
  if (loaded->number == 0) {
    if (Status fresh = check_is_new(files, directory, *present); !fresh) return fresh.error();
    loaded->state.identity = new_identity(options);
  }
  auto tables = match_tables(options, loaded->state.tables);
  if (!tables) return tables.error();
  tables->identity = loaded->state.identity;
  auto db = std::make_unique<DbImpl>(std::move(*tables), files, std::move(lanes),
                                     make_directory_pin(std::move(*pin), std::move(*lock)));
  if (Status started = db->start(std::move(*loaded), *present); !started) return started.error();
  return std::unique_ptr<Db>(std::move(db));
}

Result<std::optional<SharedBytes>> Db::get(TableId table, std::string_view key,
                                           ReadOptions options) {
  Lookup lookup{table, key, std::nullopt};
  if (Status status = get(std::span(&lookup, 1), options); !status) return status.error();
  return std::move(lookup.value);
}

}  // namespace ouro::engine
